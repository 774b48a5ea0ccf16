"""Lets `jax.distributed.initialize()` find the members of a job.

JAX has no variables for the number and the ID of a process. It asks the subclasses of its `ClusterEnv` for the arguments
that the program left out, in the order of their definition. So its own, as for Slurm, come first.
"""

from __future__ import annotations

import os
from typing import Any

from _swarm_ray import mpi

# Not MASTER_PORT, since a program may use torch.distributed too.
_PORT = "20052"


def _place() -> tuple[str, mpi.Place]:
    """The coordinator's address, and the place of this process."""
    in_mpi = mpi.place()
    if in_mpi is not None:
        return os.environ.get("SWARM_MPI_HOSTS", "127.0.0.1").split(",")[0], in_mpi
    if "SWARM_NODE_RANK" not in os.environ:
        raise ValueError("JAX needs a process on every provider of the job. Add --per-node to `swarm run`")
    # The scripts of task files have only Swarm's own variables.
    rank = os.environ.get("NODE_RANK", os.environ["SWARM_NODE_RANK"])
    size = os.environ.get("PET_NNODES", os.environ["SWARM_NUM_NODES"])
    return os.environ["MASTER_ADDR"], mpi.Place(int(rank), int(size), 0, 1)


def register(clusters: Any) -> None:
    """`clusters` is the module `jax._src.clusters`."""
    if not hasattr(clusters, "ClusterEnv"):
        return

    class SwarmCluster(clusters.ClusterEnv):  # type: ignore[misc]
        name = "swarm"
        # None gives the process all GPUs of its member. It stays None if the program names its own ID.
        _local_id: int | None = None

        @classmethod
        def is_env_present(cls) -> bool:
            return True

        @classmethod
        def get_coordinator_address(cls, *_: object, **__: object) -> str:
            return f"{_place()[0]}:{os.environ.get('JAX_COORDINATOR_PORT', _PORT)}"

        @classmethod
        def get_process_count(cls) -> int:
            return _place()[1].size

        @classmethod
        def get_process_id(cls) -> int:
            own = _place()[1]
            cls._local_id = own.local_rank if own.local_size > 1 else None
            return own.rank

        @classmethod
        def get_local_process_id(cls) -> int | None:
            return cls._local_id
