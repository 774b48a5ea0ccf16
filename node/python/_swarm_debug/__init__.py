"""Gives pdb in a job the requester's terminal, see docs/debugging.md. `_swarm_hooks` loads it."""
