"""The files that this member's programs have open. Their content and their locks are with their holders."""

from __future__ import annotations

import collections
import contextlib
import errno
import fcntl
import itertools
import os
import stat
import time
from typing import Any, Callable

from .attributes import Attributes
from .directory import Directory
from .events import report
from .holder import bypasses_cache, may_write_pages
from .locks import Lock
from .network import Call, failure
from .nodes import Node

# Writes to another member return at once, while no more than this is on its way.
_MAX_UNWRITTEN_BYTES = 8 << 20
# An open that follows its lookup within this time need not ask again.
_FRESH_S = 0.1

# `Kernel.invalidate` of the mount through which a file is open.
Invalidate = Callable[[int, int], None]


class OpenFile:
    def __init__(self, node: Node, flags: int, handle: tuple[int, int], invalidate: Invalidate) -> None:
        self.node, self.flags, self.number = node, flags, handle[1]
        self.invalidate = invalidate
        # The version for which the kernel is emptying its cache, as part of the open.
        self.opened_version: int | None = None
        # The holder, and the number of the handle there.
        self.handle = handle
        # A handle at the lead, which has the locks on a file that all members have.
        self.lock_handle: tuple[int, int] | None = None
        self.to_close = [self.handle]
        self.unwritten: collections.deque[tuple[Call, int]] = collections.deque()
        self.unwritten_bytes = 0
        node.cached_handles += not bypasses_cache(flags)

    def confirm_cache(self) -> None:
        """Call it when the open has returned. Until then, another open must not use the cache."""
        if self.opened_version is not None:
            self.node.cached_version, self.opened_version = self.opened_version, None


class OpenFiles:
    def __init__(self, directory: Directory) -> None:
        self._directory, self._network = directory, directory.network
        self.by_number: dict[int, OpenFile] = {}
        self._numbers = itertools.count(1)
        self._has_lost_writes = False
        self._network.handlers.update(finish=self._finish, write_back=self._write_back)

    def open(self, node: Node, flags: int, invalidate: Invalidate) -> tuple[OpenFile, bool]:
        """Also returns whether the kernel's cache of the file is still right."""
        is_reader = flags & (os.O_ACCMODE | os.O_TRUNC) == os.O_RDONLY
        if node.holder == self._network.own or time.monotonic() - node.found_at > _FRESH_S:
            self._directory.refresh(node)
        if not is_reader:
            self._directory.claim(node)
        holder, number, found = node.holder, next(self._numbers), node.attributes
        call = self._network.call(holder, "open", number, node.path, found.inode, flags)
        # The lookup has told all that a reader needs, which saves a round trip.
        version = found.version if is_reader and found.mode & stat.S_IRUSR and not call.is_done else call.result()
        # The holder must learn which pages a member has, before that member can map them.
        is_cached = version == node.cached_version and (not may_write_pages(flags) or node in self._mappable())
        file = self.by_number[number] = OpenFile(node, flags, (holder, number), invalidate)
        if not is_cached and not bypasses_cache(flags):
            node.cached_version, file.opened_version = -1, version
        return file, is_cached

    def create(self, path: str, flags: int, mode: int, invalidate: Invalidate) -> OpenFile:
        """Counts as a lookup of the file's node."""
        number = next(self._numbers)
        node = self._directory.create(path, number, flags, mode)
        self.by_number[number] = OpenFile(node, flags, (node.holder, number), invalidate)
        return self.by_number[number]

    def call(self, file: OpenFile, name: str, *args: Any) -> Any:
        """Calls a method of `Holder` with the file's handle."""
        holder, number = self._follow(file)
        return self._network.call(holder, name, number, *args).result()

    def write(self, file: OpenFile, offset: int, is_mapped: bool, data: memoryview) -> None:
        holder, number = file.handle
        call = self._network.call(holder, "write", number, offset, is_mapped, data)
        # Before Linux 6.6, a reader on this member would find zeros in a page that it has cached.
        if bypasses_cache(file.flags) and file.node.cached_handles:
            file.invalidate(file.node.number, offset)
        if call.is_done and not is_mapped:
            return call.result()
        file.unwritten.append((call, len(data)))
        file.unwritten_bytes += len(data)
        return self.finish_writes(file, 0 if is_mapped else _MAX_UNWRITTEN_BYTES)

    def finish_writes(self, file: OpenFile, left_bytes: int = 0) -> None:
        """A write that fails after it has returned also fails the job, since many programs ignore errors of `close`."""
        while file.unwritten and (file.unwritten_bytes > left_bytes or file.unwritten[0][0].is_done):
            call, length = file.unwritten[0]
            call.wait()
            if file.unwritten and file.unwritten[0][0] is call:
                file.unwritten.popleft()
                file.unwritten_bytes -= length
            try:
                call.result()
            except OSError as error:
                self._has_lost_writes = True
                if file.handle[0] not in self._network.lost:
                    report("broken", f"a write to {os.path.basename(file.node.path or 'a file')} failed: {error.strerror}")
                raise

    def _finish(self, caller: int) -> bool:
        """Writes back what files that are still open have got. Returns whether all writes have succeeded."""
        for node, file in self._mappable().items():
            file.invalidate(node.number, 0)
        self._finish_all_writes()
        return not self._has_lost_writes

    def _write_back(self, caller: int, handle: int) -> None:
        if handle not in self.by_number:
            raise failure(errno.ESTALE)
        file = self.by_number[handle]
        file.invalidate(file.node.number, 0)
        self._finish_all_writes()

    def _finish_all_writes(self) -> None:
        for file in list(self.by_number.values()):
            with contextlib.suppress(OSError):
                self.finish_writes(file)

    def close(self, file: OpenFile) -> None:
        try:
            self.finish_writes(file)
        finally:
            del self.by_number[file.number]
            file.node.cached_handles -= not bypasses_cache(file.flags)
            for holder, number in file.to_close:
                self._network.call(holder, "close", number)

    def find_lock(self, file: OpenFile, wanted: Lock) -> Lock | None:
        found = self._call_for_lock(file, "find_lock", wanted)
        return found and Lock(*found)

    def lock(self, file: OpenFile, wanted: Lock, waits: bool) -> None:
        """What was written under a lock is seen under the next, also in other files, such as SQLite's log."""
        node = file.node
        if wanted.kind != fcntl.F_WRLCK:
            if node in self._mappable():
                file.invalidate(node.number, 0)
            self._finish_all_writes()
        node.has_record_locks |= not wanted.is_flock
        version = self._call_for_lock(file, "lock", wanted, waits)
        if wanted.kind == fcntl.F_UNLCK:
            return
        others = [each for each in self._mappable().values() if each.node is not node]
        calls = [self._network.call(each.node.holder, "stat", None, each.node.attributes.inode) for each in others]
        _renew_cache(file, version)
        for other, call in zip(others, calls):
            # It may have been closed meanwhile.
            with contextlib.suppress(OSError):
                _renew_cache(other, Attributes(*call.result()).version)

    def _mappable(self) -> dict[Node, OpenFile]:
        return {file.node: file for file in self.by_number.values() if may_write_pages(file.flags)}

    def _call_for_lock(self, file: OpenFile, name: str, *args: Any) -> Any:
        while True:
            holder, number = handle = self._lock_handle(file)
            try:
                return self._network.call(holder, name, number, *args).result()
            except OSError as error:
                # A member has begun to write the file, and has its locks now.
                if error.errno != errno.ESTALE or (handle != file.lock_handle and handle == self._follow(file)):
                    raise
                file.lock_handle = None

    def _lock_handle(self, file: OpenFile) -> tuple[int, int]:
        lead, node = self._network.lead, file.node
        while file.lock_handle is None:
            handle, path = self._follow(file), node.path
            if lead == self._network.own or not self._directory.is_everywhere(node):
                return handle
            try:
                inode = Attributes(*self._network.call(lead, "find", path).result()).inode
                file.lock_handle = self._open_at(lead, file, path, inode)
            except (FileNotFoundError, NotADirectoryError):
                # Unless it has changed meanwhile, only this member's setup has made the file.
                if node.path == path and handle == self._follow(file) and self._directory.is_everywhere(node):
                    return handle
        return file.lock_handle

    def _follow(self, file: OpenFile) -> tuple[int, int]:
        """The handle of a reader moves to the member that begins to write the file."""
        own, node = self._network.own, file.node
        if file.handle[0] == own and self._directory.holder.has_moved(file.handle[1]):
            self._directory.refresh(node)
            file.handle = self._open_at(node.holder, file, node.path, node.attributes.inode)
        return file.handle

    def _open_at(self, holder: int, file: OpenFile, path: str | None, inode: int) -> tuple[int, int]:
        number = next(self._numbers)
        self._network.call(holder, "open", number, path, inode, os.O_RDONLY).result()
        file.to_close.append((holder, number))
        return holder, number


def _renew_cache(file: OpenFile, version: int) -> None:
    if version != file.node.cached_version:
        file.invalidate(file.node.number, 0)
        file.node.cached_version, file.opened_version = version, None
