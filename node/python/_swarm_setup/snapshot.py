"""A snapshot is one line of JSON that lists changes, and then the content of the listed files.

Unlike tar, it has deletions, exact times, and the uploaded files to which the changes apply.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import stat
from collections.abc import Iterable, Iterator
from typing import Any, BinaryIO

from _swarm_files.changes import SENT
from _swarm_root import WORK
from _swarm_setup.inputs import content
from _swarm_setup.state import Mark, mark_of


class NotKept(Exception):
    """Says why a snapshot could not replace the script."""


class Snapshot:
    def __init__(self, changed: dict[str, Mark], deleted: list[str], read: Iterable[str] = ()) -> None:
        self._marks = changed
        self._names: dict[tuple[int, int], str] = {}
        self._entries = [self._entry(path) for path in sorted(changed)]
        uploaded = [SENT + path[len(WORK) :] for path in (*changed, *deleted, *read) if path.startswith(f"{WORK}/")]
        base = {path: content(path) for path in uploaded}
        self._header = json.dumps({"base": base, "deleted": deleted, "entries": self._entries}).encode() + b"\n"
        self.size = len(self._header) + sum(entry.get("size", 0) for entry in self._entries)

    def _entry(self, path: str) -> dict[str, Any]:
        info = os.lstat(path)
        entry = {"path": path, "mode": info.st_mode, "mtime": info.st_mtime_ns}
        if stat.S_ISLNK(info.st_mode):
            return {**entry, "target": os.readlink(path)}
        if stat.S_ISDIR(info.st_mode) and os.access(path, os.R_OK | os.X_OK):
            return entry
        if not stat.S_ISREG(info.st_mode) or not os.access(path, os.R_OK):
            raise NotKept(f"{path!r} is not a readable file or directory")
        first = self._names.setdefault((info.st_dev, info.st_ino), path) if info.st_nlink > 1 else path
        return {**entry, "size": info.st_size} if first == path else {**entry, "same": first}

    def write(self, out: BinaryIO) -> None:
        out.write(self._header)
        for entry in self._entries:
            if "size" in entry:
                with open(entry["path"], "rb") as file:
                    _copy(file, out, entry["size"])
                if mark_of(os.lstat(entry["path"])) != self._marks[entry["path"]]:
                    raise NotKept("a file changed while it was copied")
        out.flush()


def restore(source: BinaryIO) -> bool:
    """Returns false and changes nothing if an uploaded file that the snapshot overwrites or was made from differs by now."""
    header = json.loads(source.readline())
    entries = header["entries"]
    if any(content(path) != before for path, before in header["base"].items()):
        with open(os.devnull, "wb") as nowhere:
            _copy(source, nowhere, sum(entry.get("size", 0) for entry in entries))
        return False
    for path in sorted(header["deleted"], reverse=True):
        if os.path.lexists(path):
            with _writable(os.path.dirname(path)):
                _remove(path)
    for entry in entries:
        with _writable(os.path.dirname(entry["path"])):
            _create(entry, source)
    for entry in reversed(entries):
        if "target" not in entry:
            os.chmod(entry["path"], stat.S_IMODE(entry["mode"]))
        os.utime(entry["path"], ns=(entry["mtime"], entry["mtime"]), follow_symlinks=False)
    return True


def _create(entry: dict[str, Any], source: BinaryIO) -> None:
    path = entry["path"]
    if stat.S_ISDIR(entry["mode"]) and _is_directory(path):
        return
    _remove(path)
    if "target" in entry:
        os.symlink(entry["target"], path)
    elif "same" in entry:
        os.link(entry["same"], path)
    elif "size" in entry:
        with open(path, "xb") as file:
            _copy(source, file, entry["size"])
    else:
        os.mkdir(path)


@contextlib.contextmanager
def _writable(folder: str) -> Iterator[None]:
    os.makedirs(folder, exist_ok=True)
    mode = stat.S_IMODE(os.stat(folder).st_mode)
    if not mode & stat.S_IWUSR:
        os.chmod(folder, mode | stat.S_IWUSR)
    yield
    if not mode & stat.S_IWUSR:
        os.chmod(folder, mode)


def _is_directory(path: str) -> bool:
    return os.path.isdir(path) and not os.path.islink(path)


def _remove(path: str) -> None:
    if _is_directory(path):
        shutil.rmtree(path)
    elif os.path.lexists(path):
        os.remove(path)


def _copy(source: BinaryIO, target: BinaryIO, size: int) -> None:
    while size > 0:
        block = source.read(min(size, 1 << 20))
        if not block:
            raise EOFError("a file ends early")
        target.write(block)
        size -= len(block)
