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
from typing import Any, Callable, Concatenate, ParamSpec, TypeVar

from .attributes import Attributes
from .directory import Directory
from .events import report
from .held_file import Write, bypasses_cache, may_write_pages
from .holder import Holder
from .kernel import MAX_WRITE_BYTES, ONLY_ATTRIBUTES, Kernel
from .locks import Lock
from .mapped import PAGE_BYTES
from .network import Call
from .nodes import Node

_P = ParamSpec("_P")
_R = TypeVar("_R")

# Writes to another member return at once, while no more than this is on its way.
_MAX_UNWRITTEN_BYTES = 8 << 20
# An open that follows its lookup within this time need not ask again.
_FRESH_S = 0.1
# The kernel counts whole pages, so each piece of a large write but the last is a little smaller than its limit.
_FULL_PIECE_BYTES = MAX_WRITE_BYTES - 4 * PAGE_BYTES
# An append has ended with a full piece if no other follows within this time.
_NEXT_PIECE_S = 1


class OpenFile:
    def __init__(self, node: Node, flags: int, handle: tuple[int, int], kernel: Kernel) -> None:
        self.node, self.flags, self.number = node, flags, handle[1]
        self.kernel = kernel
        # The version for which the kernel is emptying its cache, as part of the open.
        self.opened_version: int | None = None
        # The holder, and the number of the handle there.
        self.handle = handle
        # A handle at the lead, which has the locks on a file that all members have.
        self.lock_handle: tuple[int, int] | None = None
        self.to_close = [self.handle]
        self.unwritten: collections.deque[tuple[Call[Any], int]] = collections.deque()
        self.unwritten_bytes = 0
        node.cached_handles += not bypasses_cache(flags)

    def invalidate(self, offset: int = 0) -> None:
        self.kernel.invalidate(self.node.number, offset)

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
        # The files in the middle of a large append, and since when.
        self._appending: dict[Node, tuple[OpenFile, float]] = {}
        self._network.offer(self.finish, self.write_back, self.is_open)

    def open(self, node: Node, flags: int, kernel: Kernel) -> tuple[OpenFile, bool]:
        """Also returns whether the kernel's cache of the file is still right."""
        is_reader = flags & (os.O_ACCMODE | os.O_TRUNC) == os.O_RDONLY
        if node.holder == self._network.own or time.monotonic() - node.found_at > _FRESH_S:
            self._directory.refresh(node)
        if not is_reader:
            self._directory.claim(node)
        holder, number, found = node.holder, next(self._numbers), node.attributes
        # The kernel has a cache for each name of a file.
        for other, file in self._mappable().items() if found.is_mappable else ():
            if other is not node and (other.holder, other.attributes.inode) == (holder, found.inode):
                file.invalidate()
        call = self._network.call(holder, Holder.open, number, node.path, found.inode, flags)
        # The lookup may have told all that a reader needs, which saves a round trip.
        is_known = is_reader and found.mode & stat.S_IRUSR and not found.is_mappable
        version = found.version if is_known and not call.is_done else call.result()
        if flags & os.O_TRUNC:
            node.known_size = 0
        # The holder must learn which pages a member has, before that member can map them.
        is_cached = version == node.cached_version and (not may_write_pages(flags) or node in self._mappable())
        file = self.by_number[number] = OpenFile(node, flags, (holder, number), kernel)
        if not is_cached and not bypasses_cache(flags):
            node.cached_version, file.opened_version = -1, version
        return file, is_cached

    def create(self, path: str, flags: int, mode: int, kernel: Kernel) -> OpenFile:
        """Counts as a lookup of the file's node."""
        number = next(self._numbers)
        node = self._directory.create(path, number, flags, mode)
        self.by_number[number] = OpenFile(node, flags, (node.holder, number), kernel)
        return self.by_number[number]

    def call(
        self, file: OpenFile, method: Callable[Concatenate[Holder, int, int, _P], _R], *args: _P.args, **kwargs: _P.kwargs
    ) -> _R:
        """Calls the file's holder with its handle."""
        holder, number = self._follow(file)
        return self._network.call(holder, method, number, *args, **kwargs).result()

    def write(self, file: OpenFile, offset: int, kind: Write, data: memoryview) -> None:
        if kind == Write.APPEND:
            self._appending.pop(file.node, None)
            kind = Write.CONTINUED_APPEND if len(data) >= _FULL_PIECE_BYTES else kind
        holder, number = file.handle
        file.node.known_size = max(file.node.known_size, offset + len(data))
        call = self._network.call(holder, Holder.write, number, offset, kind, data)
        try:
            # Before Linux 6.6, a reader on this member would find zeros in a page that it has cached.
            if bypasses_cache(file.flags) and file.node.cached_handles:
                file.invalidate(offset)
            if call.is_done and kind != Write.MAPPED:
                call.result()
                return
            file.unwritten.append((call, len(data)))
            file.unwritten_bytes += len(data)
            self.finish_writes(file, 0 if kind == Write.MAPPED else _MAX_UNWRITTEN_BYTES)
        finally:
            if kind == Write.CONTINUED_APPEND:
                self._appending[file.node] = file, time.monotonic()

    def end_append(self, file: OpenFile) -> None:
        """Tells the holder that no further piece follows."""
        if file.node in self._appending and self._appending[file.node][0] is file:
            del self._appending[file.node]
            holder, number = file.handle
            self._network.call(holder, Holder.write, number, 0, Write.APPEND, b"")

    def end_idle_appends(self) -> None:
        for file, written_at in list(self._appending.values()):
            if time.monotonic() - written_at > _NEXT_PIECE_S:
                self.end_append(file)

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

    def finish(self, caller: int) -> bool:
        """Writes back what files that are still open have got. Returns whether all writes have succeeded."""
        for file in self._mappable().values():
            file.invalidate()
        for file in list(self.by_number.values()):
            with contextlib.suppress(OSError):
                self.finish_writes(file)
        return not self._has_lost_writes

    def write_back(self, caller: int, handles: list[int], with_pages: bool) -> None:
        """Returns once the holder has what was written through these handles so far."""
        files = [self.by_number[handle] for handle in handles if handle in self.by_number]
        for file in {file.node: file for file in files if with_pages and may_write_pages(file.flags)}.values():
            file.invalidate()
        for call in [file.unwritten[-1][0] for file in files if file.unwritten]:
            call.wait()

    def is_open(self, caller: int, handle: int) -> bool:
        file = next((each for each in self.by_number.values() if (caller, handle) in each.to_close), None)
        if file is not None:
            file.kernel.catch_up(file.node.number)
        return file is not None and file.number in self.by_number

    def close(self, file: OpenFile) -> None:
        try:
            self.end_append(file)
            self.finish_writes(file)
        finally:
            del self.by_number[file.number]
            file.node.cached_handles -= not bypasses_cache(file.flags)
            for holder, number in file.to_close:
                self._network.call(holder, Holder.close, number)

    def find_lock(self, file: OpenFile, wanted: Lock) -> Lock | None:
        found = self._call_for_lock(file, Holder.find_lock, wanted)
        return found and Lock(*found)

    def lock(self, file: OpenFile, wanted: Lock, waits: bool) -> None:
        """What was written before a lock is seen under it, also in other files, such as SQLite's log."""
        file.node.has_record_locks |= not wanted.is_flock
        version = self._call_for_lock(file, Holder.lock, wanted, waits)
        if wanted.kind == fcntl.F_UNLCK:
            return
        # By holder and handle.
        others: dict[int, dict[int, OpenFile]] = {}
        for other in {each.node: each for each in self.by_number.values() if each.node is not file.node}.values():
            # It may be closed meanwhile.
            with contextlib.suppress(OSError):
                holder, number = self._follow(other)
                others.setdefault(holder, {})[number] = other
        calls = {holder: self._network.call(holder, Holder.gather, list(files)) for holder, files in others.items()}
        _renew_cache(file, version)
        for holder, call in calls.items():
            # The files of a lost member fail when they are used.
            with contextlib.suppress(OSError):
                for number, other_version in call.result():
                    _renew_cache(others[holder][number], other_version)

    def _mappable(self) -> dict[Node, OpenFile]:
        return {file.node: file for file in self.by_number.values() if may_write_pages(file.flags)}

    def _call_for_lock(
        self, file: OpenFile, method: Callable[Concatenate[Holder, int, int, _P], _R], *args: _P.args, **kwargs: _P.kwargs
    ) -> _R:
        while True:
            holder, number = handle = self._lock_handle(file)
            try:
                return self._network.call(holder, method, number, *args, **kwargs).result()
            except OSError as error:
                # A member has begun to write the file, and has its locks now.
                if error.errno != errno.ESTALE or (handle != file.lock_handle and handle == self._follow(file)):
                    raise
                file.lock_handle = None

    def _lock_handle(self, file: OpenFile) -> tuple[int, int]:
        lead, node = self._network.lead, file.node
        while file.lock_handle is None:
            handle, path = self._follow(file), node.path
            if lead == self._network.own or path is None or not self._directory.is_everywhere(node):
                return handle
            try:
                inode = Attributes(*self._network.call(lead, Holder.find, path).result()).inode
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
        self._network.call(holder, Holder.open, number, path, inode, os.O_RDONLY).result()
        file.to_close.append((holder, number))
        return holder, number


def _renew_cache(file: OpenFile, version: int) -> None:
    if version != file.node.cached_version:
        file.invalidate()
        file.node.cached_version, file.opened_version = version, None
    elif version != file.node.attributes.version:
        file.invalidate(ONLY_ATTRIBUTES)
