"""The rank that a launcher has given to this process."""

from __future__ import annotations

import os

_VARIABLES = ("RANK", "OMPI_COMM_WORLD_RANK", "PMI_RANK", "SLURM_PROCID", "SWARM_NODE_RANK")


def launcher_ranks(ignore: str | None = None) -> list[str]:
    """The values of the rank variables that are set, from the innermost launcher outwards."""
    return [os.environ[name] for name in _VARIABLES if name != ignore and os.environ.get(name)]
