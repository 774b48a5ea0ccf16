"""Answers the kernel's requests for one shared directory. `kernel.py` names each method's arguments.

The kernel looks up names anew each time, so no change has to reach its caches, which could deadlock two members.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import itertools
import os
import stat
import struct
import time

from .directory import Directory
from .held_file import Write, bypasses_cache
from .holder import Holder, sync
from .kernel import ROOT_NODE, Kernel, encode_listing
from .locks import Lock
from .network import failure
from .nodes import Node
from .open_files import OpenFile, OpenFiles
from .sizes import Sizes

# For `fstat` and reads. Any use of a path renews the attributes.
_ATTRIBUTES_VALID_S = 1
# The names on the way to a mount do not change, and each import of a package may pass them.
_MOUNT_POINT_VALID_S = 3600
_DIRECT_IO, _KEEP_CACHE = 1, 2
_WRITE_OF_PAGES, _IS_FLOCK, _NO_REPLACE = 1, 1, 1
_SET_MODE, _SET_USER, _SET_GROUP, _SET_SIZE, _SET_ATIME, _SET_MTIME, _HAS_HANDLE, _ATIME_NOW, _MTIME_NOW = (
    1 << bit for bit in range(9)
)
_PERMISSIONS = 0o7777 & ~stat.S_ISVTX
_LAST_BYTE = 2**63 - 1


class Mount:
    def __init__(self, kernel: Kernel, root: str, directory: Directory, files: OpenFiles) -> None:
        self._kernel, self._directory, self._files = kernel, directory, files
        self._root = directory.look_up(root)
        self._sizes = Sizes(kernel, directory.network)
        self._listings: dict[int, list[bytes]] = {}
        self._listing_numbers = itertools.count(1)

    def lookup(self, parent: int, name: str) -> bytes:
        node = self._directory.look_up(self._child(parent, name))
        self._sizes.announce(node)
        return self._entry(node)

    def forget(self, node: int, lookups: int) -> None:
        if node != ROOT_NODE:
            self._directory.nodes.forget(self._node(node), lookups)

    def getattr(self, number: int) -> bytes:
        node = self._node(number)
        self._directory.refresh(node)
        self._sizes.announce(node)
        return self._attributes(node)

    def setattr(self, number: int, valid: int, handle: int, size: int, *fields: int) -> bytes:
        atime_s, mtime_s, atime_ns, mtime_ns, mode, user, group = fields
        if (valid & _SET_USER and user != self._kernel.user) or (valid & _SET_GROUP and group != self._kernel.user):
            raise failure(errno.EPERM)
        node, directory, now_ns = self._node(number), self._directory, time.time_ns()
        given = {
            "size": (_SET_SIZE, size),
            "mode": (_SET_MODE, mode & _PERMISSIONS),
            "atime_ns": (_SET_ATIME, now_ns if valid & _ATIME_NOW else atime_s * 10**9 + atime_ns),
            "mtime_ns": (_SET_MTIME, now_ns if valid & _MTIME_NOW else mtime_s * 10**9 + mtime_ns),
        }
        changes = {name: value for name, (bit, value) in given.items() if valid & bit}
        if node.holder == directory.network.own:
            directory.refresh(node)
        if "size" in changes:
            directory.claim(node)
        if directory.is_everywhere(node) or not stat.S_ISREG(node.attributes.mode):
            if changes:
                directory.commit("change", self._path(number), changes)
            directory.refresh(node)
            return self._attributes(node)
        opened = self._file(handle).handle[1] if valid & _HAS_HANDLE else 0
        directory.ask(node, Holder.change, opened, changes)
        return self._attributes(node)

    def access(self, node: int, wanted: int) -> None:
        if wanted & ~(self._node(node).attributes.mode >> 6):
            raise failure(errno.EACCES)

    def statfs(self, _: int) -> bytes:
        disk = os.statvfs(self._path(ROOT_NODE))
        counts = disk.f_blocks, disk.f_bfree, disk.f_bavail, disk.f_files, disk.f_ffree
        return struct.pack("5Q3I28x", *counts, disk.f_bsize, disk.f_namemax, disk.f_frsize)

    def readlink(self, node: int) -> bytes:
        return os.fsencode(self._node(node).target)

    def symlink(self, parent: int, name: str, target: str) -> bytes:
        return self._make("make_link", stat.S_IFLNK, parent, name, target)

    def mkdir(self, parent: int, mode: int, name: str) -> bytes:
        return self._make("make_folder", stat.S_IFDIR, parent, name, mode & _PERMISSIONS)

    def mknod(self, parent: int, mode: int, name: str) -> bytes:
        if not stat.S_ISREG(mode):
            return self._make("make_special", stat.S_IFMT(mode), parent, name, mode & ~stat.S_ISVTX)
        file = self._create(self._child(parent, name), os.O_WRONLY, mode)
        self._files.close(file)
        return self._entry(file.node)

    def link(self, parent: int, node: int, name: str) -> bytes:
        path = self._child(parent, name)
        self._directory.commit("link", self._path(node), path)
        return self._entry(self._directory.look_up_new(path, stat.S_IFMT(self._node(node).attributes.mode)))

    def unlink(self, parent: int, name: str) -> None:
        self._directory.commit("unlink", self._child(parent, name))

    def rmdir(self, parent: int, name: str) -> None:
        # The other members would remove a directory that has only this member's bytecode.
        if self._directory.entries(self._child(parent, name)):
            raise failure(errno.ENOTEMPTY)
        self._directory.commit("rmdir", self._child(parent, name))

    def rename(self, parent: int, new_parent: int, name: str, new_name: str) -> None:
        self.rename2(parent, new_parent, 0, name, new_name)

    def rename2(self, parent: int, new_parent: int, flags: int, name: str, new_name: str) -> None:
        if flags & ~_NO_REPLACE:
            raise failure(errno.EINVAL)
        paths = self._child(parent, name), self._child(new_parent, new_name)
        self._directory.commit("rename", *paths, not flags, self._directory.network.own)

    def opendir(self, _: int) -> bytes:
        return struct.pack("Q8x", next(self._listing_numbers))

    def readdir(self, node: int, handle: int, position: int, size: int) -> bytes:
        if position == 0 or handle not in self._listings:
            dots = [(".", self._node(node).shown_inode, stat.S_IFDIR), ("..", ROOT_NODE, stat.S_IFDIR)]
            self._listings[handle] = encode_listing(dots + self._directory.entries(self._path(node)))
        records, listing = bytearray(), self._listings[handle]
        while position < len(listing) and len(records) + len(listing[position]) <= size:
            records += listing[position]
            position += 1
        return bytes(records)

    def releasedir(self, _: int, handle: int) -> None:
        self._listings.pop(handle, None)

    def fsyncdir(self, node: int) -> None:
        sync(os.open(self._path(node), os.O_RDONLY))

    def open(self, node: int, flags: int) -> bytes:
        return _opened(*self._files.open(self._node(node), flags, self._kernel))

    def create(self, parent: int, flags: int, mode: int, name: str) -> bytes:
        while True:
            path = self._child(parent, name)
            try:
                file = self._create(path, flags, mode)
                return self._entry(file.node) + _opened(file, False)
            except FileExistsError:
                if flags & os.O_EXCL:
                    raise
            # Another member was first, and may even have deleted the file again.
            with contextlib.suppress(FileNotFoundError):
                return self._open_existing(path, flags)

    def read(self, _: int, handle: int, offset: int, size: int) -> bytes:
        file = self._file(handle)
        file.confirm_cache()
        return self._files.call(file, Holder.read, offset, size)

    def write(self, _: int, handle: int, offset: int, flags: int, file_flags: int, data: memoryview) -> bytes:
        kind = Write.MAPPED if flags & _WRITE_OF_PAGES else Write.APPEND if file_flags & os.O_APPEND else Write.PLAIN
        self._files.write(self._file(handle), offset, kind, data)
        return struct.pack("I4x", len(data))

    def fallocate(self, _: int, handle: int, offset: int, length: int, mode: int) -> None:
        if mode:
            raise failure(errno.EOPNOTSUPP)
        file = self._file(handle)
        file.node.known_size = max(file.node.known_size, offset + length)
        self._files.call(file, Holder.allocate, offset, length)

    def fsync(self, _: int, handle: int) -> None:
        self._files.end_append(self._file(handle))
        self._files.call(self._file(handle), Holder.sync)
        self._files.finish_writes(self._file(handle))

    def flush(self, _: int, handle: int, owner: int) -> None:
        file = self._file(handle)
        file.confirm_cache()
        self._files.end_append(file)
        self._files.finish_writes(file)
        if file.node.has_record_locks:
            self._files.lock(file, Lock(owner, False, fcntl.F_UNLCK, 0, _LAST_BYTE), waits=False)

    def release(self, _: int, handle: int) -> None:
        self._files.close(self._file(handle))

    def getlk(self, _: int, handle: int, owner: int, start: int, end: int, kind: int) -> bytes:
        found = self._files.find_lock(self._file(handle), Lock(owner, False, kind, start, end))
        return struct.pack("QQI4x", *((found.start, found.end, found.kind) if found else (0, 0, fcntl.F_UNLCK)))

    def setlk(self, _: int, handle: int, owner: int, start: int, end: int, kind: int, flags: int) -> None:
        self._files.lock(self._file(handle), Lock(owner, bool(flags & _IS_FLOCK), kind, start, end), waits=False)

    def setlkw(self, _: int, handle: int, owner: int, start: int, end: int, kind: int, flags: int) -> None:
        while not self._kernel.is_interrupted():
            with contextlib.suppress(BlockingIOError):
                return self._files.lock(self._file(handle), Lock(owner, bool(flags & _IS_FLOCK), kind, start, end), True)
        raise failure(errno.EINTR)

    def _make(self, change: str, kind: int, parent: int, name: str, detail: str | int) -> bytes:
        path = self._child(parent, name)
        self._directory.commit(change, path, detail)
        return self._entry(self._directory.look_up_new(path, kind))

    def _create(self, path: str, flags: int, mode: int) -> OpenFile:
        return self._files.create(path, flags | os.O_TRUNC, mode & _PERMISSIONS, self._kernel)

    def _open_existing(self, path: str, flags: int) -> bytes:
        node = self._directory.look_up(path)
        try:
            if not stat.S_ISREG(node.attributes.mode):
                raise failure(errno.ESTALE)
            file, _ = self._files.open(node, flags, self._kernel)
        except OSError:
            self._directory.nodes.forget(node, 1)
            raise
        if flags & os.O_TRUNC:
            node.attributes = node.attributes._replace(size=0)
        return self._entry(node) + _opened(file, False)

    def _node(self, number: int) -> Node:
        return self._root if number == ROOT_NODE else self._directory.nodes.by_number[number]

    def _file(self, handle: int) -> OpenFile:
        return self._files.by_number[handle]

    def _path(self, node: int) -> str:
        path = self._node(node).path
        if path is None:
            raise failure(errno.ENOENT)
        return path

    def _child(self, parent: int, name: str) -> str:
        return f"{self._path(parent)}/{name}"

    def _entry(self, node: Node) -> bytes:
        name_valid_s = _MOUNT_POINT_VALID_S if node.path in self._directory.roots.above_mounts else 0
        header = struct.pack("Q8xQQ8x", node.number, name_valid_s, _valid_s(node))
        return header + self._encode(node)

    def _attributes(self, node: Node) -> bytes:
        return struct.pack("Q8x", _valid_s(node)) + self._encode(node)

    def _encode(self, node: Node) -> bytes:
        node.known_size = node.attributes.size
        return self._kernel.encode_attributes(node.shown_inode, node.attributes)


def _valid_s(node: Node) -> int:
    """The working directory is never looked up, and Python's imports rely on its time."""
    return _ATTRIBUTES_VALID_S if stat.S_ISREG(node.attributes.mode) else 0


def _opened(file: OpenFile, is_cached: bool) -> bytes:
    return struct.pack("QI4x", file.number, _DIRECT_IO if bypasses_cache(file.flags) else _KEEP_CACHE * is_cached)
