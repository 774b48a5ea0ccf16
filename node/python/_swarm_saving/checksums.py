"""Tells a file that has only grown from one that has also changed. Times and sizes cannot."""

from __future__ import annotations

import contextlib
import functools
import os
import zlib
from typing import Callable

from _swarm_saving.places import Places

BLOCK_BYTES = 1 << 20

# Takes a number of bytes and an offset.
Read = Callable[[int, int], bytes]


class Checksums:
    """Those of growing files. Within a moment only the new bytes are read, and the whole file is compared after it."""

    def __init__(self, places: Places) -> None:
        self._places = places
        # The length that was read, and its checksum.
        self._known: dict[str, tuple[int, int]] = {}

    def __contains__(self, path: str) -> bool:
        return path in self._known

    def extend(self, path: str, size: int) -> None:
        start, crc = self._known.setdefault(path, (0, 0))
        if start > size:
            start, crc = 0, 0
        # The snapshot reports a file that is gone or unreadable.
        with contextlib.suppress(OSError):
            with open(os.open(self._places.place_of(path), os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as file:
                self._known[path] = size, crc_of(functools.partial(os.pread, file.fileno()), start, size, crc)

    def confirm(self, path: str, read: Read, size: int) -> bool:
        """Whether these bytes are those that `extend` has read. If not, it begins anew."""
        is_same = self._known.get(path) == (size, crc_of(read, 0, size, 0))
        if not is_same:
            self._known[path] = 0, 0
        return is_same


def crc_of(read: Read, start: int, end: int, crc: int) -> int:
    for at in range(start, end, BLOCK_BYTES):
        crc = zlib.crc32(read(min(BLOCK_BYTES, end - at), at), crc)
    return crc
