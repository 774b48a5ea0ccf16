"""Finds the files of the working directory that a project's build opens, with inotify."""

from __future__ import annotations

import contextlib
import ctypes
import os
import select
import struct
import threading
from collections.abc import Iterable

_IN_OPEN, _IN_Q_OVERFLOW, _IN_ISDIR = 0x20, 0x4000, 0x40000000
_EVENT = struct.Struct("iIII")


class ReadWatcher:
    def __init__(self, folders: Iterable[str]) -> None:
        libc = ctypes.CDLL(None)
        self._fd: int = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        self._folders = {libc.inotify_add_watch(self._fd, os.fsencode(path), _IN_OPEN): path for path in folders}
        self._is_complete = -1 not in self._folders
        self._paths: set[str] = set()
        self._stop_reader, self._stop_writer = os.pipe()
        # A large build opens more files than the kernel's queue holds.
        self._thread = threading.Thread(target=self._follow, daemon=True)
        self._thread.start()

    def stop(self) -> set[str] | None:
        """None if a file may have been missed. Every build opens one, so a file system that reports none cannot tell."""
        os.write(self._stop_writer, b"\n")
        self._thread.join()
        return self._paths if self._is_complete and self._paths else None

    def _follow(self) -> None:
        while self._is_complete:
            ready, _, _ = select.select([self._fd, self._stop_reader], [], [])
            with contextlib.suppress(BlockingIOError):
                while True:
                    self._add(os.read(self._fd, 1 << 16))
            if self._stop_reader in ready:
                return

    def _add(self, events: bytes) -> None:
        end = 0
        while end < len(events):
            watch, mask, _, length = _EVENT.unpack_from(events, end)
            end += _EVENT.size + length
            if mask & _IN_Q_OVERFLOW:
                self._is_complete = False
            elif mask & _IN_OPEN and not mask & _IN_ISDIR:
                self._paths.add(os.path.join(self._folders[watch], os.fsdecode(events[end - length : end].rstrip(b"\0"))))
