"""Gives the content of large files back to the disk while they are packed, if there is no room for two copies of them."""

import contextlib
import os

from _swarm_files import volumes

# For smaller files this is not worth the time.
_LEAST_BYTES = 64 << 20
# What stays free for others, as in `node/core/disk/disk-space.ts`.
_RESERVE_BYTES, _RESERVE_SHARE = 2 << 30, 0.05
_KEEP_SIZE, _PUNCH_HOLE = 1, 2


class Digger:
    """Digs files away that lie on the disk of `root`."""

    def __init__(self, root, keeps_files=False):
        self._keeps_files = keeps_files
        self._root = root
        self._list = f"{root}.dug"
        # Files that an earlier try has dug away, by device and inode. Only zeros are left of them.
        self.earlier = self._read()

    def _read(self):
        try:
            with open(self._list) as lines:
                return {tuple(map(int, line.split())) for line in lines}
        except (OSError, ValueError):
            return set()

    @contextlib.contextmanager
    def open(self, path, key, size):
        """Gives a function that gives bytes of this file back, by offset and length. It does nothing if there is room."""
        fd = self._open(path, key) if size >= _LEAST_BYTES and not self._keeps_files and self._lacks_room(size) else None
        if fd is None:
            yield lambda *_: None
            return
        import ctypes

        fallocate = ctypes.CDLL(None).fallocate64
        try:
            yield lambda at, length: fallocate(fd, _PUNCH_HOLE | _KEEP_SIZE, ctypes.c_int64(at), ctypes.c_int64(length))
        finally:
            os.close(fd)

    def _open(self, path, key):
        # Later jobs would read zeros from a volume's file that a result links to.
        if any(path.startswith(place + "/") for place in volumes.mount_points()):
            return None
        try:
            fd = os.open(path, os.O_WRONLY | os.O_NOFOLLOW)
            with open(self._list, "a") as lines:
                print(*key, file=lines)
            return fd
        except OSError:
            return None

    def _lacks_room(self, size):
        return lacks_room(self._root, size)


def lacks_room(folder: str, size: int) -> bool:
    disk = os.statvfs(folder)
    reserve = max(_RESERVE_BYTES, disk.f_blocks * disk.f_frsize * _RESERVE_SHARE)
    return disk.f_bavail * disk.f_frsize < size + reserve
