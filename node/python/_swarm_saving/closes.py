"""Counts how often the writers of a file on tmpfs have closed it. There, a write to mapped memory changes no time."""

from __future__ import annotations

import contextlib
import ctypes
import os
import struct
from collections import Counter

_TMPFS = 0x01021994
_STATFS_BYTES = 256
# The kernel reports it once the descriptor is closed and the mapping has ended.
_IN_CLOSE_WRITE, _IN_Q_OVERFLOW = 0x8, 0x4000
_EVENT = struct.Struct("iI4xI")
_READ_BYTES = 1 << 16
_LIBC = ctypes.CDLL(None)


def file_system_of(place: str) -> int:
    """Its magic number, or 0. Python has no `statfs`."""
    result = ctypes.create_string_buffer(_STATFS_BYTES)
    return struct.unpack_from("I", result)[0] if _LIBC.statfs(os.fsencode(place), result) == 0 else 0


class Closes:
    def __init__(self) -> None:
        self._file_systems: dict[int, int] = {}
        self._inotify = -1
        self._folders: dict[int, str] = {}
        self._counts: Counter[tuple[int, int]] = Counter()
        # Each counts as a close of all files.
        self._gaps = 0
        self._is_incomplete = False

    def is_needed(self, place: str, info: os.stat_result) -> bool:
        if not self._file_systems.get(info.st_dev):
            self._file_systems[info.st_dev] = file_system_of(os.path.dirname(place))
        return self._file_systems[info.st_dev] == _TMPFS

    def watch(self, folder: str) -> None:
        if self._inotify < 0:
            self._inotify = _LIBC.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        watch = _LIBC.inotify_add_watch(self._inotify, os.fsencode(folder), _IN_CLOSE_WRITE)
        self._folders[watch] = folder
        self._is_incomplete |= watch < 0

    def begin_backup(self) -> None:
        """Beyond the kernel's limits for inotify, each backup reads all files."""
        self._gaps += self._is_incomplete
        self._is_incomplete = False

    def update(self) -> None:
        with contextlib.suppress(BlockingIOError):
            while self._inotify >= 0:
                self._count(os.read(self._inotify, _READ_BYTES))

    def of(self, info: os.stat_result) -> int:
        """As of the last `update`."""
        is_watched = self._file_systems.get(info.st_dev) == _TMPFS
        return self._counts[info.st_dev, info.st_ino] + self._gaps if is_watched else 0

    def _count(self, events: bytes) -> None:
        at = 0
        while at < len(events):
            watch, mask, length = _EVENT.unpack_from(events, at)
            at += _EVENT.size + length
            self._gaps += bool(mask & _IN_Q_OVERFLOW)
            if mask & _IN_CLOSE_WRITE:
                # A file that was renamed since has another ctime.
                with contextlib.suppress(OSError):
                    info = os.lstat(os.path.join(self._folders[watch], os.fsdecode(events[at - length : at].rstrip(b"\0"))))
                    self._counts[info.st_dev, info.st_ino] += 1
