"""The place of a process that `mpirun` has started, and checks that its world spans the providers."""

from __future__ import annotations

import ast
import os
import sys
import traceback
from typing import NamedTuple

from _swarm_hooks.finder import stop
from _swarm_ray.groups import tell

_OPEN_MPI = tuple(f"OMPI_COMM_WORLD_{name}" for name in ("RANK", "SIZE", "LOCAL_RANK", "LOCAL_SIZE"))
_MPICH = ("PMI_RANK", "PMI_SIZE", "MPI_LOCALRANKID", "MPI_LOCALNRANKS")
_TORCH = ("RANK", "WORLD_SIZE", "LOCAL_RANK", "LOCAL_WORLD_SIZE")
_PREPARED = "SWARM_MPI_PREPARED"


class Place(NamedTuple):
    rank: int
    size: int
    local_rank: int
    local_size: int


def place() -> Place | None:
    for names in (_OPEN_MPI, _MPICH):
        if all(name in os.environ for name in names):
            return Place(*(int(os.environ[name]) for name in names))
    return None


def prepare() -> None:
    """Runs once for each MPI process, and not for its children."""
    own = place()
    if own is None or _PREPARED in os.environ:
        return
    os.environ[_PREPARED] = "1"
    # With `--per-node` these describe one process for each member, and MPICH copies those of rank 0 to all.
    of_member = [os.environ.get("SWARM_NODE_RANK", ""), os.environ.get("SWARM_NUM_NODES", ""), "0", "1"]
    if [os.environ.get(name) for name in _TORCH] == of_member:
        os.environ.update(zip(_TORCH, map(str, own)))
    if own.local_size == own.size > 1 and tell("confined").get("mustStop", True):
        nodes = len(os.environ["SWARM_MPI_HOSTS"].split(","))
        advice = "Remove its host and mapping flags. If this is intended, pass --env SWARM_MPI=local"
        stop(f"mpirun put all MPI processes on 1 of the {nodes} providers. {advice}")
    if own.local_rank == 0:
        tell("started")


def report_missing_launcher() -> None:
    """Called when a process that `mpirun` did not start imports `mpi4py.MPI`."""
    nodes = len(os.environ["SWARM_MPI_HOSTS"].split(","))
    message = (
        f"swarm: without mpirun, this process is an MPI world of its own. For one world on all {nodes} providers, "
        f"put `mpirun -n {nodes}` before the command. If this is intended, pass --env SWARM_MPI=local"
    )
    # Libraries such as Lightning import it only to look for a launcher, and torchrun connects its workers itself.
    is_needed = (
        "SWARM_NODE_RANK" in os.environ and "TORCHELASTIC_RUN_ID" not in os.environ and _is_required_by_program()
    )
    if is_needed and tell("working").get("mustStop", True):
        sys.exit(message)
    print(message, file=sys.stderr, flush=True)


def _is_required_by_program() -> bool:
    """False for the import of a library, and for an optional one inside `try`."""
    own = ("<frozen", os.path.join(os.path.dirname(os.path.dirname(__file__)), "_swarm_"))
    frames = (frame for frame in reversed(traceback.extract_stack()) if not frame.filename.startswith(own))
    path, line = next(((frame.filename, frame.lineno) for frame in frames), ("", 0))
    if not os.path.isfile(path) or {"site-packages", "dist-packages"} & set(path.split(os.sep)):
        return False
    with open(path, "rb") as file:
        blocks = (node.body for node in ast.walk(ast.parse(file.read())) if isinstance(node, ast.Try))
    return all(statement.lineno != line for block in blocks for statement in block)
