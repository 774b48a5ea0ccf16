"""Numbers the files on this member's disk.

The disk gives a deleted file's number to the next, although a program may still have that file open at its holder.
"""

from __future__ import annotations

import itertools
import os

# Above the numbers of disks, and still exact in a double.
_FIRST_NEW = 1 << 48
_DEVICE_SHIFT = 64


class Inodes:
    def __init__(self) -> None:
        self._new: dict[int, int] = {}
        self._counter = itertools.count(_FIRST_NEW)

    def add(self, info: os.stat_result) -> None:
        """Gives a new file a number that none has had."""
        self._new[info.st_dev << _DEVICE_SHIFT | info.st_ino] = next(self._counter)

    def of(self, info: os.stat_result) -> int:
        on_disk = info.st_dev << _DEVICE_SHIFT | info.st_ino
        return self._new.get(on_disk, on_disk)

    def shown(self, device: int, inode: int) -> int:
        """What programs see. To them, a mount is one device."""
        return self._new.get(device << _DEVICE_SHIFT | inode, inode)
