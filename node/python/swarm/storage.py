"""Shared storage for a job: its files are visible to all members and persist across restarts of the job.

Each file is replicated on two members. Most functions require only the standard library. `filesystem()` is for pyarrow,
Ray Train and other users of fsspec, which is included in `ray[train]`.
"""

from __future__ import annotations

from typing import Any

from swarm._storage import StorageError, download, exists, get, info, ls, makedirs, put, remove, upload, url
from swarm._storage import _request as _request  # For `_swarm_saving`.

__all__ = [
    "StorageError",
    "download",
    "exists",
    "filesystem",
    "get",
    "info",
    "ls",
    "makedirs",
    "put",
    "remove",
    "upload",
    "url",
]


def filesystem() -> Any:
    """Returns the storage as an fsspec file system. For Ray Train, use `swarm.train.storage_filesystem()`."""
    from swarm._fsspec import StorageFileSystem

    return StorageFileSystem()


# Tracebacks and pickles use the public names, which providers of every release have.
for _name in __all__:
    globals()[_name].__module__ = __name__
