"""The lead's part: it puts all changes of names into one order, and tells a member that joins what has changed."""

from __future__ import annotations

import contextlib
import os
import stat
from collections.abc import Iterator
from typing import Any

from .holder import Holder
from .network import Network
from .replica import Replica, paths_of
from .roots import Roots


class Sequencer:
    def __init__(self, network: Network, roots: Roots, holder: Holder, members: list[int], may_grow: bool) -> None:
        self._network, self._roots, self._holder, self._may_grow = network, roots, holder, may_grow
        # The lead comes first, so that it is never behind.
        self.members = dict.fromkeys([network.own, *members])
        # Where a new member's disk differs from the lead's: whole trees, and paths with other attributes.
        self._replaced: set[str] = set()
        self._changed: set[str] = set(roots.folders)
        network.offer(self.order, self.join)

    def order(self, caller: int, name: str, holder: int, path: str, *args: Any) -> Any:
        """The members' outcomes differ only for what a setup script has made on some of them."""
        if name == "claim" and self._is_locked(path):
            holder = self._network.own
        number = self._network.applied = self._network.applied + 1
        calls = {member: self._network.call(member, Replica.apply, name, holder, path, *args) for member in self.members}
        if self._may_grow and not calls[self._network.own].error:
            outermost = [each for each in paths_of(name, path, *args) if not self._is_replaced(each)]
            (self._changed if name == "change" else self._replaced).update(outermost)
        for call in calls.values():
            call.wait()
        for member in self.members:
            self._network.call(member, Network.settle, number)
        return calls[holder if name == "create" else caller].result()

    def join(self, caller: int) -> None:
        """In such a job, the lead has the content of all files."""
        self.members[caller] = None
        changes: list[tuple[Any, ...]] = []
        for path in sorted(self._replaced):
            if not self._is_replaced(os.path.dirname(path)):
                changes += [("clear", path), *self._copy_of(path)]
        changes += [_attributes_of(path) for path in self._changed if not self._is_replaced(path)]
        calls = [self._network.call(caller, Replica.apply, name, self._network.own, *args) for name, *args in changes]
        self._network.call(caller, Network.settle, self._network.settled)
        for call in calls:
            call.wait()

    def _copy_of(self, path: str) -> Iterator[tuple[Any, ...]]:
        if not os.path.lexists(path) or self._roots.is_private(path):
            return
        mode = os.lstat(path).st_mode
        if stat.S_ISDIR(mode):
            yield "make_folder", path, 0o700
            for name in os.listdir(path):
                yield from self._copy_of(f"{path}/{name}")
            yield _attributes_of(path)
        elif stat.S_ISLNK(mode):
            yield "make_link", path, os.readlink(path)
        elif stat.S_ISREG(mode):
            yield "create", path, self._network.own, 0, 0, 0
        else:
            yield "make_special", path, mode

    def _is_replaced(self, path: str) -> bool:
        return path in self._replaced or (path != "/" and self._is_replaced(os.path.dirname(path)))

    def _is_locked(self, path: str) -> bool:
        """The lead has the locks on files that all members have. Such a file must stay with its locks."""
        with contextlib.suppress(OSError):
            return self._holder.has_locks(self._holder.inodes.of(os.lstat(path)))
        return False


def _attributes_of(path: str) -> tuple[Any, ...]:
    info = os.lstat(path)
    mode = {} if stat.S_ISLNK(info.st_mode) else {"mode": stat.S_IMODE(info.st_mode)}
    return "change", path, {**mode, "mtime_ns": info.st_mtime_ns}
