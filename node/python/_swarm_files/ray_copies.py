"""Finds results in Ray's copies of a `working_dir`, in which tasks and submitted jobs run instead of `/work`."""

from __future__ import annotations

import json
import os

from _swarm_files import changes
from _swarm_root import ROOT, SUBDIR, WORK

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

# One file for each copy, with its path and the files that Ray unpacked.
_RECORDS = f"{ROOT}/ray/.ray-copies"


def install(working_dir: Any) -> None:
    """Makes Ray's runtime environment agent record each copy before a task can write to it."""
    unpack = working_dir.download_and_unpack_package

    async def unpack_and_record(*args: Any, **options: Any) -> Any:
        folder = await unpack(*args, **options)
        for name in json.loads(os.environ.get("SWARM_SHARED_PATHS", "[]")):
            if name != ".":
                _link_shared(folder, name)
        _record(os.path.realpath(folder))
        return folder

    working_dir.download_and_unpack_package = unpack_and_record


def recorded() -> Iterator[tuple[str, dict[str, list[int]]]]:
    """Yields each copy, the latest first, and the versions of its unpacked files."""
    if not os.path.isdir(_RECORDS):
        return
    entries = [entry for entry in os.scandir(_RECORDS) if entry.name.endswith(".json")]
    for entry in sorted(entries, key=lambda each: -each.stat().st_mtime_ns):
        with open(entry.path) as file:
            record = json.load(file)
        yield record["folder"], record["unpacked"]


def written(folder: str, unpacked: dict[str, list[int]], **handlers: Any) -> Iterator[tuple[str, os.stat_result]]:
    found = changes.changed(folder, "", "", onerror=handlers["onerror"])
    return ((path, info) for path, info in found if _version(info) != unpacked.get(path))


def _link_shared(folder: str, name: str) -> None:
    """Makes a directory of `--shared` the same in a copy. Files that only the copy brings are moved there."""
    import shutil

    own, shared = os.path.join(folder, name), os.path.join(WORK, SUBDIR, name)
    if os.path.islink(own) or os.path.isfile(own) or not os.path.isdir(shared):
        return
    for path, _ in changes.changed(own, "", ""):
        target = os.path.join(shared, path)
        if not os.path.lexists(os.path.join(changes.SENT, SUBDIR, name, path)) and not os.path.lexists(target):
            os.makedirs(os.path.dirname(target), exist_ok=True)
            # Other members do the same at the same time.
            os.replace(shutil.copy(os.path.join(own, path), os.path.join(shared, f".{os.urandom(8).hex()}")), target)
    os.makedirs(own, exist_ok=True)
    shutil.rmtree(own)
    os.symlink(shared, own)


def _version(info: os.stat_result) -> list[int]:
    # Not the ctime: Ray unpacks scripts without their mode, so tasks call `chmod +x`.
    return [info.st_ino, info.st_size, info.st_mtime_ns]


def _record(folder: str) -> None:
    from hashlib import sha256

    partial = os.path.join(_RECORDS, sha256(os.fsencode(folder)).hexdigest())
    # Runtime environments share a copy, so tasks of an earlier one may have written to it.
    if os.path.exists(f"{partial}.json"):
        return
    unpacked = {path: _version(info) for path, info in changes.changed(folder, "", "")}
    os.makedirs(_RECORDS, exist_ok=True)
    with open(partial, "w") as file:
        json.dump({"folder": folder, "unpacked": unpacked}, file)
    os.replace(partial, f"{partial}.json")
