"""Forwards the scalars that a program logs with other libraries, see docs/metrics.md. `_swarm_hooks` loads it."""
