"""The `fcntl` and `flock` locks on one file."""

from __future__ import annotations

import fcntl
from typing import NamedTuple


class Lock(NamedTuple):
    # The process or open file, as the member's kernel names it.
    owner: int
    # Both kinds are independent. A `flock` covers the whole file.
    is_flock: bool
    kind: int
    start: int
    # The last byte.
    end: int
    member: int = 0
    # The lock ends when this handle of the member is closed.
    handle: int = 0


class Locks:
    def __init__(self) -> None:
        self.held: list[Lock] = []

    def conflicts(self, wanted: Lock) -> list[Lock]:
        if wanted.kind == fcntl.F_UNLCK:
            return []
        exclusive = (lock for lock in self.held if fcntl.F_WRLCK in (lock.kind, wanted.kind))
        return [lock for lock in exclusive if _overlap(lock, wanted) and not _have_same_owner(lock, wanted)]

    def set(self, wanted: Lock) -> None:
        """Replaces what the owner has in this range."""
        kept = []
        for lock in self.held:
            if _overlap(lock, wanted) and _have_same_owner(lock, wanted):
                parts = lock._replace(end=wanted.start - 1), lock._replace(start=wanted.end + 1)
                kept += [part for part in parts if part.start <= part.end]
            else:
                kept.append(lock)
        self.held = kept if wanted.kind == fcntl.F_UNLCK else [*kept, wanted]

    def release(self, member: int, handle: int) -> None:
        self.held = [lock for lock in self.held if (lock.member, lock.handle) != (member, handle)]


def _overlap(one: Lock, other: Lock) -> bool:
    return one.is_flock == other.is_flock and one.start <= other.end and other.start <= one.end


def _have_same_owner(one: Lock, other: Lock) -> bool:
    return (one.member, one.owner) == (other.member, other.owner)
