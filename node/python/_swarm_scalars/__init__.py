"""Forwards the scalars that a program logs with other libraries, see docs/guides/monitoring.md. `_swarm_hooks` loads it."""
