"""Puts what an earlier attempt has saved back in its places."""

from __future__ import annotations

import contextlib
import errno
import functools
import heapq
import os
import shutil
import time
from collections.abc import Iterator
from typing import Callable

from _swarm_root import placed
from _swarm_saving.groups import group_of, is_log
from _swarm_saving.index import Entry, parts_of
from _swarm_saving.places import Folder, Mark, folders_above, mark_of, shown
from _swarm_saving.snapshot import SMALL_BYTES
from _swarm_saving.sparse import write_with_holes
from _swarm_saving.uploads import PACK
from swarm import storage

# So many steps in time can be told apart by the restored files' ctimes. Each takes a tick of the kernel's clock.
_MAX_STEPS, _TICK_S = 100, 0.01


def restore(
    files: dict[str, Entry], folders: dict[str, Folder], place_of: Callable[[str], str], may_lack: bool
) -> dict[str, Mark]:
    """Fetches the files, and returns their marks. Raises OSError if any fails, unless it `may_lack` those that are gone."""
    times = {}
    twins: dict[tuple[str, int, int], str] = {}
    get_pack = functools.lru_cache(1)(storage.get)
    empty = [path for path, folder in folders.items() if folder.is_empty]
    _clear_way(files, empty, place_of)
    # In this order, each pack is fetched once.
    for path in sorted(files, key=lambda each: [key for key, _, _ in parts_of(files[each])]):
        entry, place = files[path], place_of(path)
        try:
            _place(entry, place, get_pack)
            if "twin" in entry:
                # Members may have saved different files under these names.
                _link(twins.setdefault((entry["twin"], entry["size"], entry["crc"]), place), place)
            times[path] = entry["mtime"]
        except OSError as error:
            if not (may_lack and isinstance(error, FileNotFoundError)):
                raise OSError(f"{shown(path)}: {error}") from error
    placed_files = list(times)
    for path in empty:
        os.makedirs(place_of(path), exist_ok=True)
    for path, folder in folders.items():
        with contextlib.suppress(OSError):
            if _is_folder(place_of(path)):
                os.chmod(place_of(path), folder.mode | 0o700)
                times[path] = folder.mtime_ns
    _set_times(sorted((mtime, place_of(path)) for path, mtime in times.items()))
    return {path: mark_of(os.lstat(place_of(path))) for path in placed_files}


def restore_modes(modes: dict[str, int], place_of: Callable[[str], str]) -> None:
    """Parents come last, since they may close the way."""
    for path in sorted(modes, reverse=True):
        # Another member may have deleted it.
        with contextlib.suppress(OSError):
            if not os.path.islink(place_of(path)):
                os.chmod(place_of(path), modes[path])


def _clear_way(files: dict[str, Entry], empty: list[str], place_of: Callable[[str], str]) -> None:
    """Removes the uploads that the program has replaced with something of another type."""
    folders = {path for path in {*empty, *folders_above({*empty, *files})} if "/" in path}
    # Parents come first, so that nothing is removed through a link.
    for path in sorted(folders | files.keys()):
        if _is_folder(place_of(path)) != (path in folders):
            remove(place_of(path))


def _link(first: str, place: str) -> None:
    if first != place:
        partial = _partial_beside(place)
        try:
            os.link(first, partial)
        except OSError as error:
            # Areas that shared a file system on the last provider may not share one here.
            if error.errno != errno.EXDEV:
                raise
        else:
            os.replace(partial, place)


def _partial_beside(place: str) -> str:
    """A suffix could make the name too long, or that of another saved file."""
    return os.path.join(os.path.dirname(place), f".swarm-restore-{os.urandom(8).hex()}")


def _is_folder(place: str) -> bool:
    return os.path.isdir(place) and not os.path.islink(place)


def _set_times(times: list[tuple[int, str]]) -> None:
    """Goes from the oldest to the newest, since a program may also look for its newest checkpoint by ctime."""
    gaps = [(later - earlier, at) for at, ((earlier, _), (later, _)) in enumerate(zip(times, times[1:]), 1)]
    steps = {at for gap, at in heapq.nlargest(_MAX_STEPS, gaps) if gap > 0}
    for at, (mtime, place) in enumerate(times):
        if at in steps:
            time.sleep(_TICK_S)
        # The directory of a mount is not the job's.
        with contextlib.suppress(OSError):
            os.utime(place, ns=(mtime, mtime), follow_symlinks=False)


def remove(place: str) -> None:
    if _is_folder(place):
        shutil.rmtree(place)
    elif os.path.lexists(place):
        os.remove(place)


def _place(entry: Entry, target: str, get_pack: Callable[[str], bytes]) -> None:
    os.makedirs(os.path.dirname(target), exist_ok=True)
    partial = _partial_beside(target)
    try:
        if "link" in entry:
            os.symlink(placed(entry["link"]), partial)
        else:
            if "key" in entry:
                storage.download(entry["key"], partial)
            else:
                with open(partial, "wb") as file:
                    pieces = entry.get("pieces", [(0, entry["size"])])
                    write_with_holes(file, _blocks(entry, get_pack), pieces, entry["size"])
            os.chmod(partial, entry["mode"])
        os.replace(partial, target)
    finally:
        remove(partial)


def _blocks(entry: Entry, get_pack: Callable[[str], bytes]) -> Iterator[bytes]:
    parts = parts_of(entry)
    for key, start, size in parts:
        # The parts of a file that grew lie in many packs, which would be fetched again for each such file.
        is_in_one_pack = len(parts) == 1 and key.endswith(PACK)
        for at in range(start, start + size, SMALL_BYTES):
            end = min(at + SMALL_BYTES, start + size)
            yield get_pack(key)[at:end] if is_in_one_pack else storage.get(key, at, end)


def describe(files: dict[str, Entry]) -> str:
    """Says from where a program can go on: `out/checkpoint-40 and 3 more files, as of 14:03:12 UTC`."""
    paths = [path for path in files if not is_log(path)]
    # Metrics are usually newer than the checkpoint.
    newest = max(paths, key=lambda path: (not path.endswith((".jsonl", ".csv")), files[path]["mtime"]), default=None)
    if newest is None:
        return ""
    group = group_of(newest)
    together = [path for path in files if group_of(path) == group]
    # A folder of its own is named as a whole, and the working directory by its newest file.
    named = group if "/" in group else newest
    others = len(files) - (len(together) if named == group else 1)
    more = "" if others == 0 else f" and {others} more file{'' if others == 1 else 's'}"
    when = time.strftime("%H:%M:%S UTC", time.gmtime(files[newest]["mtime"] / 1e9))
    return f"{shown(named)}{more}, as of {when}"
