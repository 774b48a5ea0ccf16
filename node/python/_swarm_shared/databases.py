"""Finds SQLite files that several members write. Locks do not cross members, so such a file loses rows.

One member's SFTP requests show what it writes. A change while none of them is under way is another member's.
"""

from __future__ import annotations

import contextlib
import os
import threading
from dataclasses import dataclass
from typing import Callable

_OPEN, _CLOSE, _WRITE, _HANDLE = 3, 4, 6, 102
# INIT, READ, LSTAT, FSTAT, OPENDIR, READDIR, REALPATH, STAT and READLINK.
_READS = {1, 5, 7, 8, 11, 12, 16, 17, 19}
# SQLite opens a database for both. Most other files are opened for one.
_READ_WRITE = 3
# Each costs two `stat` calls for a request.
_MAX_FILES = 32


@dataclass
class _File:
    mtime_ns: int | None = None
    is_written: bool = False
    has_other_writer: bool = False


class DatabaseWatch:
    """Follows one member's connection. Call it with each packet, without its length, before that is passed on."""

    def __init__(self, on_found: Callable[[bytes], None]) -> None:
        self._on_found = on_found
        self._lock = threading.Lock()
        self._files: dict[bytes, _File] = {}
        self._handles: dict[bytes, bytes] = {}
        # The unanswered requests that may change a file, by ID, with the path if they open one as SQLite does.
        self._pending: dict[bytes, bytes] = {}

    def on_request(self, packet: bytes) -> None:
        if packet[0] in _READS:
            return
        self.check()
        kind, name = packet[0], _first_string(packet)
        is_opening = kind == _OPEN and _integer(packet, 9 + len(name)) & _READ_WRITE == _READ_WRITE
        with self._lock:
            self._pending[packet[1:5]] = name if is_opening else b""
            path = self._handles.pop(name, b"") if kind == _CLOSE else self._handles.get(name, b"")
            if file := self._files.get(path):
                file.is_written |= kind == _WRITE
                if path not in self._handles.values() and not (file.is_written and _is_database(path)):
                    del self._files[path]

    def on_response(self, packet: bytes) -> None:
        with self._lock:
            opened = self._pending.pop(packet[1:5], None)
            if opened and packet[0] == _HANDLE and (opened in self._files or len(self._files) < _MAX_FILES):
                self._handles[_first_string(packet)] = opened
                self._files.setdefault(opened, _File())
            if opened is not None and not self._pending:
                for path, file in self._files.items():
                    file.mtime_ns = _mtime_ns(path)

    def check(self) -> None:
        with self._lock:
            for path, file in [] if self._pending else list(self._files.items()):
                file.has_other_writer |= file.mtime_ns is not None and _mtime_ns(path) not in (None, file.mtime_ns)
                if file.is_written and file.has_other_writer and _is_database(path):
                    del self._files[path]
                    self._on_found(path)


def _integer(packet: bytes, offset: int) -> int:
    return int.from_bytes(packet[offset : offset + 4], "big")


def _first_string(packet: bytes) -> bytes:
    return packet[9 : 9 + _integer(packet, 5)]


def _mtime_ns(path: bytes) -> int | None:
    with contextlib.suppress(OSError):
        return os.stat(path).st_mtime_ns
    return None


def _is_database(path: bytes) -> bool:
    # A pipe under this name must not block the mount.
    with contextlib.suppress(OSError), open(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as file:
        return file.read(16) == b"SQLite format 3\0"
    return False
