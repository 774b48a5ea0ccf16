"""The files whose content is on this member's disk. All members read, write and lock them here, also this one."""

from __future__ import annotations

import contextlib
import errno
import fcntl
import itertools
import os
import stat
import threading
import time
from typing import Any, NamedTuple

from _swarm_files.placeholders import is_placeholder

from .attributes import Attributes, attributes_of, inode_of, set_attributes
from .locks import Lock, Locks
from .mapped import CachedPages
from .network import Network, failure
from .roots import Roots
from .threads import LOCK, unlocked, wait

_PASSED_FLAGS = os.O_ACCMODE | os.O_APPEND | os.O_TRUNC
# A file that a member has found stays open for so long, since another may replace it before the member opens it.
_PIN_S, _MAX_PINS = 5, 256
# The caller of the handles that are such pins.
_NOBODY = 0
# A member that waits for a lock asks again after this time, unless its program has got a signal.
_LOCK_WAIT_S = 0.25


def bypasses_cache(flags: int) -> bool:
    """The page cache would split an append, and would hold a new file twice. Such handles are hardly ever mapped."""
    is_writer = flags & os.O_ACCMODE != os.O_RDONLY
    return is_writer and bool(flags & os.O_APPEND or (flags & os.O_WRONLY and flags & os.O_TRUNC))


def may_write_pages(flags: int) -> bool:
    return flags & os.O_ACCMODE == os.O_RDWR and not bypasses_cache(flags)


class _File:
    """A file that is open."""

    def __init__(self, inode: int) -> None:
        self.inode = inode
        self.handles: dict[tuple[int, int], _Handle] = {}
        self.locks = Locks()
        self.cached: dict[int, CachedPages] = {}


class _Handle(NamedTuple):
    file: _File
    descriptor: int
    flags: int


class Holder:
    """Callers number their handles. They name a file that is not open by its path and its inode."""

    def __init__(self, network: Network, roots: Roots) -> None:
        self._network, self._own, self._roots = network, network.own, roots
        self._files: dict[int, _File] = {}
        self._handles: dict[tuple[int, int], _Handle] = {}
        # By inode, for the files that only this member has.
        self.versions: dict[int, int] = {}
        self._counter = itertools.count(1)
        self._pinned_at: dict[int, float] = {}
        self._unlocked = threading.Condition(LOCK)
        for name in "find stat change open read write allocate sync find_lock lock close".split():
            network.handlers[name] = getattr(self, name)

    def mark_changed(self, inode: int) -> None:
        self.versions[inode] = next(self._counter)

    def has_locks(self, inode: int) -> bool:
        return inode in self._files and bool(self._files[inode].locks.held)

    def attributes(self, info: os.stat_result) -> Attributes:
        return attributes_of(info, self.versions.get(inode_of(info), 0))

    def find(self, caller: int, path: str) -> Attributes:
        info = self._regular_file(caller, path)
        pin = next(self._counter)
        self._add(_NOBODY, pin, os.open(path, os.O_PATH), os.O_PATH)
        self._pinned_at[pin] = time.monotonic()
        self.release_old_pins()
        return self.attributes(info)

    def release_old_pins(self) -> None:
        while self._pinned_at:
            pin, pinned_at = next(iter(self._pinned_at.items()))
            if len(self._pinned_at) <= _MAX_PINS and time.monotonic() - pinned_at < _PIN_S:
                return
            del self._pinned_at[pin]
            self.close(_NOBODY, pin)

    def stat(self, caller: int, path: str | None, inode: int) -> Attributes:
        return self.attributes(_with_content(os.stat(self._place_of(caller, path, inode))))

    def change(self, caller: int, path: str | None, inode: int, handle: int, changes: dict[str, int]) -> Attributes:
        """`handle` is 0 unless the program has used a descriptor."""
        place = self._place_of(caller, path, inode)
        if "size" in changes:
            os.truncate(self._handle(caller, handle).descriptor if handle else place, changes["size"])
            self.mark_changed(inode)
        set_attributes(place, changes, follows_links=True)
        return self.attributes(os.stat(place))

    def create(self, caller: int, handle: int, path: str, flags: int, mode: int) -> Attributes:
        descriptor = os.open(path, flags & _PASSED_FLAGS | os.O_CREAT | os.O_EXCL, mode)
        self.mark_changed(self._add(caller, handle, descriptor, flags).inode)
        return self.attributes(os.fstat(descriptor))

    def open(self, caller: int, handle: int, path: str | None, inode: int, flags: int) -> int:
        """Returns the version of the content."""
        file = self._add(caller, handle, os.open(self._place_of(caller, path, inode), flags & _PASSED_FLAGS), flags)
        if flags & os.O_TRUNC:
            self.mark_changed(file.inode)
        return self.versions.get(file.inode, 0)

    def read(self, caller: int, handle: int, offset: int, length: int) -> bytes:
        file, descriptor, flags = self._handle(caller, handle)
        if caller in file.cached and not bypasses_cache(flags):
            file.cached[caller].on_read(offset, length)
        return os.pread(descriptor, length, offset)

    def write(self, caller: int, handle: int, offset: int, is_mapped: bool, data: bytes | memoryview) -> None:
        file, descriptor, flags = self._handle(caller, handle)
        self.mark_changed(file.inode)
        if flags & os.O_APPEND:
            offset = os.fstat(descriptor).st_size
        own = None if bypasses_cache(flags) else file.cached.get(caller)
        for pages in file.cached.values():
            if pages is not own:
                pages.before_other_write(_path_of(descriptor), offset, len(data))
        content = memoryview(own.merged(_path_of(descriptor), offset, data) if own and is_mapped else data)
        written = 0
        while written < len(content):
            written += os.pwrite(descriptor, content[written:], offset + written)
        if own:
            own.on_write(offset, data)
            own.writes += is_mapped

    def allocate(self, caller: int, handle: int, offset: int, length: int) -> None:
        file, descriptor, _ = self._handle(caller, handle)
        self.mark_changed(file.inode)
        os.posix_fallocate(descriptor, offset, length)

    def sync(self, caller: int, handle: int) -> None:
        sync(os.dup(self._handle(caller, handle).descriptor))

    def find_lock(self, caller: int, handle: int, wanted: list[Any]) -> Lock | None:
        return self._lockable(caller, handle).locks.conflict(Lock(*wanted)._replace(member=caller))

    def lock(self, caller: int, handle: int, wanted: list[Any], waits: bool) -> int:
        """Returns the version of the content. Raises EAGAIN if the lock is taken."""
        lock = Lock(*wanted)._replace(member=caller, handle=handle)
        locks = self._lockable(caller, handle).locks
        if lock.is_flock:
            # As in Linux, two holders of a shared lock can both convert it.
            locks.set(lock._replace(kind=fcntl.F_UNLCK))
            self._unlocked.notify_all()
        if not wait(self._unlocked, lambda: locks.conflict(lock) is None, _LOCK_WAIT_S if waits else 0):
            raise failure(errno.EAGAIN)
        # The handle may have been closed meanwhile.
        file = self._lockable(caller, handle)
        locks.set(lock)
        self._unlocked.notify_all()
        # This lock conflicts with none. By it, a backup tells a lock file from one that is not written yet.
        fcntl.flock(self._handle(caller, handle).descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        if lock.kind != fcntl.F_UNLCK:
            self._complete_mapped_writes(caller, file)
        return self.versions.get(file.inode, 0)

    def _complete_mapped_writes(self, caller: int, file: _File) -> None:
        """Pages arrive one by one, not in the order of their changes. SQLite's header must not arrive without its index."""
        for (member, handle), opened in list(file.handles.items()):
            pages = file.cached.get(member)
            if member != caller and may_write_pages(opened.flags) and pages and pages.completed_writes < pages.writes:
                writes = pages.writes
                # The member may be lost, or may have closed this handle.
                with contextlib.suppress(OSError):
                    self._network.call(member, "write_back", handle).result()
                    pages.completed_writes = max(pages.completed_writes, writes)

    def close(self, caller: int, handle: int) -> None:
        file, descriptor, _ = self._handle(caller, handle)
        del self._handles[caller, handle], file.handles[caller, handle]
        os.close(descriptor)
        if file.locks.held:
            file.locks.release(caller, handle)
            self._unlocked.notify_all()
        if not any(member == caller and may_write_pages(each.flags) for (member, _), each in file.handles.items()):
            file.cached.pop(caller, None)
        if not file.handles:
            del self._files[file.inode]

    def close_all(self, member: int) -> None:
        for caller, handle in list(self._handles):
            if caller == member:
                self.close(caller, handle)

    def has_moved(self, handle: int) -> bool:
        """Whether another member has begun to write a file of all members, which this one has open."""
        return is_placeholder(os.fstat(self._handle(self._own, handle).descriptor))

    def _add(self, caller: int, handle: int, descriptor: int, flags: int) -> _File:
        inode = inode_of(os.fstat(descriptor))
        file = self._files.get(inode) or self._files.setdefault(inode, _File(inode))
        self._handles[caller, handle] = file.handles[caller, handle] = _Handle(file, descriptor, flags)
        if may_write_pages(flags):
            file.cached.setdefault(caller, CachedPages())
        return file

    def _handle(self, caller: int, handle: int) -> _Handle:
        if (caller, handle) not in self._handles:
            raise failure(errno.ESTALE)
        return self._handles[caller, handle]

    def _lockable(self, caller: int, handle: int) -> _File:
        file, descriptor, _ = self._handle(caller, handle)
        _with_content(os.fstat(descriptor))
        return file

    def _place_of(self, caller: int, path: str | None, inode: int) -> str:
        if inode in self._files:
            return _path_of(next(iter(self._files[inode].handles.values())).descriptor)
        try:
            if path is not None and inode_of(self._regular_file(caller, path)) == inode:
                return path
        except (FileNotFoundError, NotADirectoryError):
            pass
        # The kernel then looks the path up again.
        raise failure(errno.ESTALE)

    def _regular_file(self, caller: int, path: str) -> os.stat_result:
        if caller != self._own:
            self._roots.check(path)
        info = os.lstat(path)
        if not stat.S_ISREG(info.st_mode) or is_placeholder(info):
            raise failure(errno.ENOENT)
        return info


def _with_content(info: os.stat_result) -> os.stat_result:
    if is_placeholder(info):
        raise failure(errno.ESTALE)
    return info


def _path_of(descriptor: int) -> str:
    return f"/proc/self/fd/{descriptor}"


def sync(descriptor: int) -> None:
    """Closes the descriptor too."""
    try:
        with unlocked():
            os.fsync(descriptor)
    finally:
        os.close(descriptor)
