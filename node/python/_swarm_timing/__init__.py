"""Measures how long the steps of a multi-node torch script compute and wait (docs/guides/monitoring.md)."""
