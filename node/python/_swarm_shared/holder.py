"""The files whose content is on this member's disk. All members read, write and lock them here, also this one."""

from __future__ import annotations

import errno
import fcntl
import functools
import itertools
import os
import stat
import threading
import time

from _swarm_files.placeholders import is_placeholder

from .attributes import Attributes, attributes_of, set_attributes
from .held_file import Handle, HeldFile, Opener, Write, bypasses_cache, gather_writes, is_writer, may_write_pages
from .inodes import Inodes
from .locks import Lock, Locks
from .mapped import CachedPages
from .network import Call, Network, failure
from .roots import Roots
from .threads import LOCK, unlocked, wait

_PASSED_FLAGS = os.O_ACCMODE | os.O_APPEND | os.O_TRUNC
# A file that a member has found stays open for so long, since another may replace it before the member opens it.
_PIN_S, _MAX_PINS = 5, 256
# The caller of the handles that are such pins.
_NOBODY = 0
# A member that waits for a lock asks again after this time, unless its program has got a signal.
_LOCK_WAIT_S = 0.25


class Holder:
    """Callers number their handles. They name a file that is not open by its path and its inode."""

    def __init__(self, network: Network, roots: Roots) -> None:
        self._network, self._own, self._roots = network, network.own, roots
        self._files: dict[int, HeldFile] = {}
        self._handles: dict[tuple[int, int], Handle] = {}
        self.inodes = Inodes()
        # By inode, for the files that only this member has.
        self.versions: dict[int, int] = {}
        self._counter = itertools.count(1)
        self._pinned_at: dict[int, float] = {}
        self._unlocked = threading.Condition(LOCK)
        network.offer(self.find, self.stat, self.change, self.open, self.read, self.write, self.allocate, self.sync)
        network.offer(self.byte_at, self.gather, self.find_lock, self.lock, self.close)

    def add_inode(self, info: os.stat_result) -> None:
        """Call it for whatever is created on this disk."""
        self.versions.pop(self.inodes.of(info), None)
        self.inodes.add(info)

    def mark_changed(self, inode: int) -> None:
        self.versions[inode] = next(self._counter)

    def has_locks(self, inode: int) -> bool:
        return inode in self._files and bool(self._files[inode].locks.held)

    def attributes(self, info: os.stat_result) -> Attributes:
        inode = self.inodes.of(info)
        is_mappable = inode in self._files and bool(self._files[inode].cached)
        return attributes_of(info, inode, self.versions.get(inode, 0), is_mappable)

    def has_writers(self, info: os.stat_result) -> bool:
        file = self._files.get(self.inodes.of(info))
        return file is not None and any(is_writer(each.flags) for each in file.handles.values())

    def find(self, caller: int, path: str) -> Attributes:
        """The size counts all writes that have returned, on any member."""
        info = self._regular_file(caller, path)
        if self.has_writers(info):
            gather_writes(self._network, caller, [self._files[self.inodes.of(info)]], with_pages=False)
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
        self._await_appends(caller, inode)
        return self.attributes(_with_content(os.stat(self._place_of(caller, path, inode))))

    def byte_at(self, caller: int, path: str | None, inode: int, offset: int) -> bytes:
        with open(self._place_of(caller, path, inode), "rb", buffering=0) as file:
            return os.pread(file.fileno(), 1, offset)

    def change(self, caller: int, path: str | None, inode: int, handle: int, changes: dict[str, int]) -> Attributes:
        """`handle` is 0 unless the program has used a descriptor."""
        self._await_appends(caller, inode)
        place = self._place_of(caller, path, inode)
        if "size" in changes:
            os.truncate(self._handle(caller, handle).descriptor if handle else place, changes["size"])
            self.mark_changed(inode)
        set_attributes(place, changes, follows_links=True)
        return self.attributes(os.stat(place))

    def create(self, caller: int, handle: int, path: str, flags: int, mode: int) -> Attributes:
        descriptor = os.open(path, flags & _PASSED_FLAGS | os.O_CREAT | os.O_EXCL, mode)
        self.add_inode(os.fstat(descriptor))
        self.mark_changed(self._add(caller, handle, descriptor, flags).inode)
        return self.attributes(os.fstat(descriptor))

    def open(self, caller: int, handle: int, path: str | None, inode: int, flags: int) -> int:
        """Returns the version of the content."""
        opened_flags = flags & _PASSED_FLAGS & ~os.O_TRUNC
        file = self._add(caller, handle, os.open(self._place_of(caller, path, inode), opened_flags), flags)
        if file.cached:
            gather_writes(self._network, caller, [file], with_pages=True)
        if flags & os.O_TRUNC:
            os.truncate(_path_of(self._handle(caller, handle).descriptor), 0)
            self.mark_changed(file.inode)
        return self.versions.get(file.inode, 0)

    def gather(self, caller: int, handles: list[int]) -> list[tuple[int, int]]:
        """Gets all that other members have written to these files. Returns each open handle with its file's version."""
        files = {handle: self._handles[caller, handle].file for handle in handles if (caller, handle) in self._handles}
        gather_writes(self._network, caller, files.values(), with_pages=True)
        return [(handle, self.versions.get(file.inode, 0)) for handle, file in files.items()]

    def _await_appends(self, caller: int, inode: int) -> None:
        if inode in self._files:
            self._files[inode].appends.wait(caller)

    def read(self, caller: int, handle: int, offset: int, length: int) -> bytes:
        self._handle(caller, handle).file.appends.wait(caller)
        file, descriptor, flags = self._handle(caller, handle)
        if caller in file.cached and not bypasses_cache(flags):
            file.cached[caller].on_read(offset, length)
        return os.pread(descriptor, length, offset)

    def write(self, caller: int, handle: int, offset: int, kind: Write, data: bytes | memoryview) -> Call[None] | None:
        write = functools.partial(self._write, caller, handle, offset, kind)
        if kind >= Write.APPEND:
            return self._handle(caller, handle).file.appends.add(caller, write, data, kind == Write.CONTINUED_APPEND)
        write(data)
        return None

    def _write(self, caller: int, handle: int, offset: int, kind: Write, data: bytes | memoryview) -> None:
        file, descriptor, flags = self._handle(caller, handle)
        is_mapped, is_append = kind == Write.MAPPED, kind >= Write.APPEND
        self.mark_changed(file.inode)
        if is_append:
            offset = os.fstat(descriptor).st_size
        elif flags & os.O_APPEND:
            # The program has cleared the flag, with which `pwrite` appends too.
            fcntl.fcntl(descriptor, fcntl.F_SETFL, 0)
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
            own.fills += not is_mapped

    def allocate(self, caller: int, handle: int, offset: int, length: int) -> None:
        file, descriptor, _ = self._handle(caller, handle)
        self.mark_changed(file.inode)
        os.posix_fallocate(descriptor, offset, length)

    def sync(self, caller: int, handle: int) -> None:
        self._handle(caller, handle).file.appends.wait(caller)
        sync(os.dup(self._handle(caller, handle).descriptor))

    def find_lock(self, caller: int, handle: int, wanted: Lock) -> Lock | None:
        lock, locks = Lock(*wanted)._replace(member=caller), self._lockable(caller, handle).locks
        self._release_closed(locks, lock)
        return next(iter(locks.conflicts(lock)), None)

    def lock(self, caller: int, handle: int, wanted: Lock, waits: bool) -> int:
        """Returns the version of the content. Raises EAGAIN if the lock is taken."""
        lock = Lock(*wanted)._replace(member=caller, handle=handle)
        locks = self._lockable(caller, handle).locks
        if lock.is_flock:
            # As in Linux, two holders of a shared lock can both convert it.
            locks.set(lock._replace(kind=fcntl.F_UNLCK))
            self._unlocked.notify_all()
        if not waits:
            self._release_closed(locks, lock)
        if not wait(self._unlocked, lambda: not locks.conflicts(lock), _LOCK_WAIT_S if waits else 0):
            raise failure(errno.EAGAIN)
        # The handle may have been closed meanwhile.
        file = self._lockable(caller, handle)
        locks.set(lock)
        self._unlocked.notify_all()
        # This lock conflicts with none. By it, a backup tells a lock file from one that is not written yet.
        fcntl.flock(self._handle(caller, handle).descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        if lock.kind != fcntl.F_UNLCK:
            gather_writes(self._network, caller, [file], with_pages=True)
        return self.versions.get(file.inode, 0)

    def _release_closed(self, locks: Locks, wanted: Lock) -> None:
        """A member's kernel reports the last close of a file only after that has returned."""
        handles = {(lock.member, lock.handle) for lock in locks.conflicts(wanted) if lock.member != wanted.member}
        calls = {(member, handle): self._network.call(member, Opener.is_open, handle) for member, handle in handles}
        for (member, handle), call in calls.items():
            call.wait()
            if not call.error and not call.result():
                locks.release(member, handle)
                self._unlocked.notify_all()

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
                appends = self._handles[caller, handle].file.appends
                self.close(caller, handle)
                appends.end(member)

    def has_moved(self, handle: int) -> bool:
        """Whether another member has begun to write a file of all members, which this one has open."""
        return is_placeholder(os.fstat(self._handle(self._own, handle).descriptor))

    def _add(self, caller: int, handle: int, descriptor: int, flags: int) -> HeldFile:
        inode = self.inodes.of(os.fstat(descriptor))
        file = self._files.get(inode) or self._files.setdefault(inode, HeldFile(inode))
        self._handles[caller, handle] = file.handles[caller, handle] = Handle(file, descriptor, flags)
        if may_write_pages(flags):
            file.cached.setdefault(caller, CachedPages())
        return file

    def _handle(self, caller: int, handle: int) -> Handle:
        if (caller, handle) not in self._handles:
            raise failure(errno.ESTALE)
        return self._handles[caller, handle]

    def _lockable(self, caller: int, handle: int) -> HeldFile:
        file, descriptor, _ = self._handle(caller, handle)
        _with_content(os.fstat(descriptor))
        return file

    def _place_of(self, caller: int, path: str | None, inode: int) -> str:
        if inode in self._files:
            return _path_of(next(iter(self._files[inode].handles.values())).descriptor)
        try:
            if path is not None and self.inodes.of(self._regular_file(caller, path)) == inode:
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
