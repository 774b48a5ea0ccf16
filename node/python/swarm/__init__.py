"""Run programs and functions on remote machines, and communicate with the node from inside a job.

Importing this package requires only the standard library.
"""

from __future__ import annotations

import os

from swarm._report import report

# Type checkers take this for the one of `typing`, whose import takes time.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from swarm import data, storage, train, trial, tune
    from swarm._client.functions import Function, job
    from swarm._client.job import Job, JobError
    from swarm._client.maps import Map, map
    from swarm._client.outcomes import RemoteTraceback
    from swarm._client.programs import find, jobs, run, run_async, start
    from swarm._pieces import pieces

__all__ = [
    "Function",
    "Job",
    "JobError",
    "Map",
    "RemoteTraceback",
    "data",
    "find",
    "job",
    "jobs",
    "map",
    "pieces",
    "report",
    "run",
    "run_async",
    "start",
    "storage",
    "train",
    "trial",
    "tune",
]

# Where names are that are imported when they are first used.
_LATER = {
    "Function": "_client.functions",
    "Job": "_client.job",
    "JobError": "_client.job",
    "Map": "_client.maps",
    "RemoteTraceback": "_client.outcomes",
    "find": "_client.programs",
    "job": "_client.functions",
    "jobs": "_client.programs",
    "map": "_client.maps",
    "pieces": "_pieces",
    "run": "_client.programs",
    "run_async": "_client.programs",
    "start": "_client.programs",
}


def __getattr__(name: str) -> Any:
    import importlib

    if name in _LATER:
        found = getattr(importlib.import_module(f"swarm.{_LATER[name]}"), name)
        globals()[name] = found
        return found
    if name in ("data", "storage", "train", "trial", "tune"):
        return importlib.import_module(f"swarm.{name}")
    raise AttributeError(f"module 'swarm' has no attribute {name!r}")


def __dir__() -> list[str]:
    return __all__


# A remote call brings what the program changes in its modules from here on. Jobs make no such calls.
if not os.environ.get("SWARM_API"):
    from swarm._client import snapshots as _snapshots

    _snapshots.watch()
