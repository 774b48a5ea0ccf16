"""The names in the shared directories. All members apply the same changes to their disks, in the same order.

A change is a list of a method's name, the holder of what it creates, a path, and further arguments.
"""

from __future__ import annotations

import errno
import os
import stat
from typing import Any, Protocol

from _swarm_files import placeholders

from .attributes import Attributes, set_attributes
from .events import report
from .holder import Holder
from .network import Network, failure
from .nodes import Node, Nodes
from .roots import BYTECODE, Roots

_CHANGES = "create claim make_folder make_link make_special link rename unlink rmdir clear change".split()
# These follow from the names, so all members get them alike. After any other error, the members would differ.
_REFUSALS = {
    getattr(errno, name)
    for name in "EACCES EBUSY EEXIST EINVAL EISDIR EMLINK ENAMETOOLONG ENOENT ENOTDIR ENOTEMPTY EPERM".split()
}


def paths_of(name: str, path: str, *args: Any) -> list[str]:
    return [path, args[0]] if name in ("link", "rename") else [path]


class Lead(Protocol):
    """`Sequencer` answers."""

    def order(self, caller: int, name: str, holder: int, path: str, *args: Any) -> Any: ...


class Replica:
    def __init__(self, network: Network, roots: Roots, holder: Holder, nodes: Nodes) -> None:
        self._network, self._roots, self._holder, self._nodes = network, roots, holder, nodes
        # The nodes of new files, by their handles. Another member may rename one before its creator hears of it.
        self.created: dict[int, Node] = {}
        # The number of the last change of each path, until all members have it. With a final slash, it is of a listing.
        self._unsettled: dict[str, int] = {}
        self._pruned_at = 0
        network.offer(self.apply)

    def last_change(self, path: str) -> int:
        """The number of a change that some members may lack, or 0. A program that saw it could tell them too early."""
        number = self._unsettled.get(path, 0)
        return number if number > self._network.settled else 0

    def commit(self, name: str, holder: int, path: str, *args: Any) -> Any:
        """Returns once all members have applied the change."""
        is_private = {self._roots.is_private(each) for each in paths_of(name, path, *args)}
        if len(is_private) > 1:
            raise failure(errno.EXDEV)
        if is_private == {True}:
            return getattr(self, name)(self._network.own, path, *args)
        return self._network.call(self._network.lead, Lead.order, name, holder, path, *args).result()

    def apply(self, caller: int, name: str, holder: int, path: str, *args: Any) -> Any:
        if caller != self._network.lead:
            raise failure(errno.EPERM)
        try:
            if name not in _CHANGES:
                raise failure(errno.EINVAL)
            for each in paths_of(name, path, *args):
                self._roots.check(each)
            result = getattr(self, name)(holder, path, *args)
        except OSError as error:
            if error.errno not in _REFUSALS:
                report("broken", f"{path}: {error.strerror}")
            raise
        if self._pruned_at < self._network.settled:
            self._pruned_at = self._network.settled
            self._unsettled = {each: number for each, number in self._unsettled.items() if number > self._pruned_at}
        for each in paths_of(name, path, *args):
            self._unsettled[each] = self._unsettled[f"{os.path.dirname(each)}/"] = self._network.applied
        return result

    def create(self, holder: int, path: str, opener: int, handle: int, flags: int, mode: int) -> Attributes | None:
        attributes = None
        if holder == self._network.own:
            attributes = self._holder.create(opener, handle, path, flags, mode)
        else:
            os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
            placeholders.mark_file(path, holder)
            self._holder.add_inode(os.lstat(path))
        if opener == self._network.own:
            node = self.created[handle] = self._nodes.at(path)
            node.lookups += 1
            info = os.lstat(path)
            node.shown_inode = self._holder.inodes.shown(info.st_dev, info.st_ino)
        return attributes

    def claim(self, holder: int, path: str) -> None:
        """Leaves a file that all members have to the one that will write it, unless another was first."""
        info = os.lstat(path)
        is_claimed = placeholders.is_placeholder(info) or self._holder.inodes.of(info) in self._holder.versions
        if is_claimed or not stat.S_ISREG(info.st_mode):
            return
        is_own = holder == self._network.own
        # An overlay may give the file another inode when it is opened for writing.
        os.close(os.open(path, os.O_WRONLY if is_own else os.O_WRONLY | os.O_TRUNC))
        if is_own:
            # The new ctime keeps a restored file in backups and results, although the others have replaced their copies.
            os.chmod(path, stat.S_IMODE(info.st_mode))
            self._holder.mark_changed(self._holder.inodes.of(os.lstat(path)))
        else:
            placeholders.mark_file(path, holder)

    def make_folder(self, holder: int, path: str, mode: int) -> None:
        os.mkdir(path, mode if holder == self._network.own else placeholders.marked_folder_mode(mode))
        self._holder.add_inode(os.lstat(path))

    def make_link(self, holder: int, path: str, target: str) -> None:
        os.symlink(target, path)
        self._holder.add_inode(os.lstat(path))
        if holder != self._network.own:
            placeholders.mark_link(path)

    def make_special(self, _: int, path: str, mode: int) -> None:
        """As on NFS, a pipe or a socket connects only the processes of one member."""
        if not stat.S_ISFIFO(mode) and not stat.S_ISSOCK(mode):
            raise failure(errno.EPERM)
        os.mknod(path, mode)
        self._holder.add_inode(os.lstat(path))

    def link(self, _: int, path: str, new: str) -> None:
        os.link(path, new, follow_symlinks=False)

    def rename(self, _: int, path: str, new: str, may_replace: bool, renamer: int) -> None:
        if not may_replace and os.path.lexists(new):
            raise failure(errno.EEXIST)
        is_folder = stat.S_ISDIR(os.lstat(path).st_mode)
        if is_folder:
            self._clear_bytecode(new)
        _move(path, new)
        # Nothing happens if both are names of one file.
        if not os.path.lexists(path):
            self._nodes.move(path, new, is_folder, renamer == self._network.own)

    def unlink(self, _: int, path: str) -> None:
        os.unlink(path)
        self._nodes.remove(path)

    def rmdir(self, _: int, path: str) -> None:
        self._clear_bytecode(path)
        os.rmdir(path)
        self._nodes.remove(path)

    def clear(self, holder: int, path: str) -> None:
        """Removes whatever is at the path."""
        if _is_folder(path):
            for name in os.listdir(path):
                self.clear(holder, f"{path}/{name}")
            self.rmdir(holder, path)
        elif os.path.lexists(path):
            self.unlink(holder, path)

    def _clear_bytecode(self, path: str) -> None:
        """The program that has emptied this directory did not see this member's bytecode."""
        if _is_folder(path) and os.listdir(path) == [BYTECODE]:
            self.clear(self._network.own, f"{path}/{BYTECODE}")

    def change(self, _: int, path: str, changes: dict[str, int]) -> None:
        """Sets the attributes of what all members have, such as a directory."""
        info = os.lstat(path)
        if stat.S_ISLNK(info.st_mode) and "mode" in changes:
            raise failure(errno.EPERM)
        is_marked = placeholders.is_placeholder(info)
        if is_marked and stat.S_ISREG(info.st_mode):
            return
        if is_marked and "mode" in changes:
            changes = {**changes, "mode": placeholders.marked_folder_mode(changes["mode"])}
        set_attributes(path, changes, follows_links=False)
        if is_marked and stat.S_ISLNK(info.st_mode):
            placeholders.mark_link(path)


def _is_folder(path: str) -> bool:
    return os.path.isdir(path) and not os.path.islink(path)


def _move(old: str, new: str) -> None:
    """The overlay of an image cannot rename its directories, while another member's disk can."""
    try:
        os.rename(old, new)
    except OSError as error:
        if error.errno != errno.EXDEV or not _is_folder(old):
            raise
        if os.path.lexists(new):
            os.rmdir(new)
        os.mkdir(new, stat.S_IMODE(os.lstat(old).st_mode))
        for name in os.listdir(old):
            _move(f"{old}/{name}", f"{new}/{name}")
        os.rmdir(old)
