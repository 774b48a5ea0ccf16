"""Gives pdb in a job the requester's terminal, see docs/guides/debugging.md. `_swarm_hooks` loads it."""
