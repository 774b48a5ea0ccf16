"""A file that is open at its holder, and the ways in which members write to it."""

from __future__ import annotations

import enum
import os
from collections.abc import Iterable
from typing import NamedTuple, Protocol

from .appends import Appends
from .locks import Locks
from .mapped import CachedPages
from .network import Call, Network


class Write(enum.IntEnum):
    PLAIN = 0
    # Pages of a mapped file.
    MAPPED = 1
    APPEND = 2
    # The next piece of the same append may follow.
    CONTINUED_APPEND = 3


class Opener(Protocol):
    """What a holder asks of a member that has one of its files open. `OpenFiles` answers."""

    def write_back(self, caller: int, handles: list[int], with_pages: bool) -> None: ...

    def is_open(self, caller: int, handle: int) -> bool: ...


def is_writer(flags: int) -> bool:
    return flags & os.O_ACCMODE != os.O_RDONLY


def bypasses_cache(flags: int) -> bool:
    """The page cache would split an append, and would hold a new file twice. Such handles are hardly ever mapped."""
    return is_writer(flags) and bool(flags & os.O_APPEND or (flags & os.O_WRONLY and flags & os.O_TRUNC))


def may_write_pages(flags: int) -> bool:
    return flags & os.O_ACCMODE == os.O_RDWR and not bypasses_cache(flags)


class HeldFile:
    def __init__(self, inode: int) -> None:
        self.inode = inode
        self.handles: dict[tuple[int, int], Handle] = {}
        self.locks = Locks()
        self.appends = Appends()
        self.cached: dict[int, CachedPages] = {}


class Handle(NamedTuple):
    file: HeldFile
    descriptor: int
    flags: int


def gather_writes(network: Network, caller: int, files: Iterable[HeldFile], with_pages: bool) -> None:
    """Returns once the files have all that was written to them before. The caller's own writes come in order anyway."""
    writers: dict[tuple[HeldFile, int], list[int]] = {}
    for file in files:
        for (member, handle), opened in file.handles.items():
            if is_writer(opened.flags):
                writers.setdefault((file, member), []).append(handle)
    calls: list[tuple[Call[None], CachedPages | None, int]] = []
    for (file, member), handles in writers.items():
        pages = file.cached.get(member) if with_pages else None
        fills = pages.fills if pages and pages.dropped_fills < pages.fills else 0
        if member == caller or (member == network.own and not fills):
            file.appends.wait(member)
        else:
            calls.append((network.call(member, Opener.write_back, handles, bool(fills)), pages, fills))
    for call, pages, fills in calls:
        # A member that is lost has nothing to add.
        call.wait()
        if pages:
            pages.dropped_fills = max(pages.dropped_fills, fills)
