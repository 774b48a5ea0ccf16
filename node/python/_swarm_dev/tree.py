"""Applies the requester's edits to the current directory, and never destroys what was changed here.

A version is "" for nothing, "d" for a directory, "l" and the target for a link, and "f" or "x" (executable) and the
SHA-256 for a file.
"""

from __future__ import annotations

import contextlib
import functools
import glob
import hashlib
import itertools
import json
import os
import shutil
import stat
import time
from collections.abc import Iterable, Iterator
from typing import TextIO

from _swarm_dev import state
from _swarm_files import prepared


def version_of(path: str) -> str:
    try:
        mode = os.lstat(path).st_mode
        if stat.S_ISLNK(mode):
            return "l" + os.readlink(path)
        if not stat.S_ISREG(mode):
            return "d" if stat.S_ISDIR(mode) else "?"
        digest = hashlib.sha256()
        with open(path, "rb", buffering=0) as file:
            for block in iter(lambda: file.read(1 << 20), b""):
                digest.update(block)
        return ("x" if mode & 0o100 else "f") + digest.hexdigest()
    except (FileNotFoundError, NotADirectoryError):
        return ""
    except PermissionError:
        return "?"


def listing(root: str, folder: str = "") -> Iterator[tuple[str, str]]:
    for name in os.listdir(os.path.join(root, folder)):
        path = os.path.join(folder, name)
        version = version_of(os.path.join(root, path))
        yield path, version
        if version == "d":
            yield from listing(root, path)


class Edit:
    """`replaces` are the versions that came from the requester. `kept` gets the old and new path of any other."""

    def __init__(self, path: str, version: str, replaces: list[str]) -> None:
        self.path, self.version, self.replaces = path, version, replaces
        self.kept: list[tuple[str, str]] = []

    def apply(self, content: Iterable[bytes]) -> bool:
        """False if the content is not that of the version, because the file changed while it was read."""
        if self.version == "":
            self._clear(version_of(self.path))
        elif self.version == "d":
            if not os.path.isdir(self.path) or version_of(self.path) in self.replaces and os.path.islink(self.path):
                self._clear(version_of(self.path))
            self._make_folder(self.path)
        elif not self._write(content):
            return False
        self._drop_bytecode()
        return True

    def _write(self, content: Iterable[bytes]) -> bool:
        folder = os.path.dirname(self.path)
        self._make_folder(folder)
        fresh = os.path.join(folder, f".swarm-dev-{os.getpid()}")
        try:
            if self.version[0] == "l":
                os.symlink(self.version[1:], fresh)
            else:
                digest = hashlib.sha256()
                with open(fresh, "wb") as file:
                    for block in content:
                        digest.update(block)
                        file.write(block)
                    os.fchmod(file.fileno(), 0o755 if self.version[0] == "x" else 0o644)
                if digest.hexdigest() != self.version[1:]:
                    return False
            now = version_of(self.path)
            # A program may have the file open, and would go on writing to the replaced one.
            if now != self.version:
                if now == "d" or now not in self.replaces:
                    self._clear(now)
                os.replace(fresh, self.path)
                _record(self.path)
            return True
        finally:
            with contextlib.suppress(FileNotFoundError):
                os.remove(fresh)

    def _clear(self, now: str) -> None:
        if now == "d":
            # Python would still import the directory as an empty package.
            shutil.rmtree(os.path.join(self.path, "__pycache__"), ignore_errors=True)
            if not os.listdir(self.path):
                os.rmdir(self.path)
            elif self.version != "":
                self._keep(self.path)
        elif now != "" and now in self.replaces:
            os.remove(self.path)
        elif now != "":
            self._keep(self.path)
        _record(self.path)

    def _make_folder(self, folder: str) -> None:
        if folder == "" or os.path.isdir(folder):
            return
        self._make_folder(os.path.dirname(folder))
        if os.path.lexists(folder):
            self._keep(folder)
        os.mkdir(folder)
        _record(folder)

    def _keep(self, path: str) -> None:
        copy = next(name for name in (f"{path}.remote-{n}" for n in itertools.count(1)) if not os.path.lexists(name))
        shutil.move(path, copy)
        self.kept.append((path, copy))

    def _drop_bytecode(self) -> None:
        """Python trusts it if the source has the same size, and a time in the same second."""
        folder, name = os.path.split(self.path)
        if name.endswith(".py"):
            for cached in glob.glob(glob.escape(os.path.join(folder, "__pycache__", name[:-3])) + ".*.pyc"):
                with contextlib.suppress(FileNotFoundError):
                    os.remove(cached)


def set_time(path: str, version: str, mtime_ms: float) -> None:
    """Gives an entry the requester's time, unless it was changed here."""
    with contextlib.suppress(OSError):
        if abs(os.lstat(path).st_mtime * 1000 - mtime_ms) >= 1 and version_of(path) == version:
            os.utime(path, (time.time(), mtime_ms / 1000), follow_symlinks=False)
            if version != "d":
                _record(path)


@functools.lru_cache(maxsize=1)
def _synced() -> TextIO:
    """Each line is written at once, since the session may end at any moment."""
    return open(state.path(state.SYNCED), "a", buffering=1)


def _record(path: str) -> None:
    try:
        mark = prepared.mark(os.lstat(path))
    except OSError:
        mark = ()
    _synced().write(json.dumps({os.path.abspath(path): mark}) + "\n")
