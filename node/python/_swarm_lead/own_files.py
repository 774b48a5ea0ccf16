"""The files of a member other than the lead: which of them all members have, and which only this one."""

from __future__ import annotations

import contextlib
import functools
import os
import sys

from _swarm_files import prepared, volumes
from _swarm_files.aliases import is_within
from _swarm_files.changes import SENT
from _swarm_lead import ADDRESS_FILE
from _swarm_root import PROJECT, ROOT, WORK, without_work_link

_DATA = f"{ROOT}/data"
_shared_points = functools.cache(volumes.shared_points)


def is_shared(path: str) -> bool:
    return any(is_within(without_work_link(path), folder) for folder in _shared_points())


def is_common(path: str) -> bool:
    """Whether the path lies in a dataset, or in a shared directory."""
    if is_shared(path):
        return True
    if ROOT:
        return is_within(path, _DATA) or is_within(os.path.realpath(path), os.path.realpath(_DATA))
    # An image can have writable directories beside the datasets.
    top = "/".join(os.path.realpath(path).split("/")[:3])
    return is_within(top, _DATA) and os.path.exists(top) and not os.access(top, os.W_OK)


def written_ns(path: str) -> int:
    """When a task on this member wrote the path. 0 for uploads, restored files and those of the setup script."""
    path = _in_work(path)
    try:
        info = os.stat(path)
    except OSError:
        return 0
    is_older = info.st_mtime_ns < os.stat(ADDRESS_FILE).st_mtime_ns
    return 0 if is_older or is_unchanged_upload(path) or prepared.is_unchanged(path, info) else info.st_mtime_ns


def is_unchanged_upload(path: str) -> bool:
    path = _in_work(path)
    try:
        return is_within(path, WORK) and os.stat(path).st_mtime_ns == os.stat(SENT + path[len(WORK) :]).st_mtime_ns
    except OSError:
        return False


def _in_work(path: str) -> str:
    return WORK + path[len(PROJECT) :] if is_within(path, PROJECT) else without_work_link(path)


def warn_once(topic: str, text: str) -> None:
    """Once for all workers of this member."""
    with contextlib.suppress(FileExistsError), open(f"{ROOT}/ray/.warned-{topic}", "x"):
        print(f"swarm: {text}", file=sys.stderr, flush=True)
