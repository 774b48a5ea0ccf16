"""Finds the member that has a file's content. What all members have, this one reads from its own disk."""

from __future__ import annotations

import contextlib
import errno
import os
import stat
import time
from typing import Any, Callable, Concatenate, ParamSpec

from _swarm_files import listing
from _swarm_files.placeholders import holder_of

from .attributes import Attributes
from .holder import Holder
from .network import Network, failure
from .nodes import Node, Nodes
from .replica import Replica
from .roots import Roots

_P = ParamSpec("_P")


class Directory:
    def __init__(self, network: Network, roots: Roots, holder: Holder, new_holder: int) -> None:
        """`new_holder` is the member that is to have the files that this one writes."""
        self.network, self.roots, self.holder, self._new_holder = network, roots, holder, new_holder
        self.nodes = Nodes()
        self._replica = Replica(network, roots, holder, self.nodes)

    def commit(self, name: str, path: str, *args: Any) -> Any:
        """Changes names on all members, with a method of `Replica`. The lead returns the directories and links."""
        holder = self._new_holder if name in ("create", "claim") else self.network.lead
        return self._replica.commit(name, holder, path, *args)

    def look_up(self, path: str) -> Node:
        """The caller must pass the node to the kernel, or forget this lookup."""
        try:
            return self._look_up(path)
        finally:
            self.network.wait_until_settled(self._replica.last_change(path))

    def look_up_new(self, path: str, kind: int) -> Node:
        """Like `look_up`, for what this member has just made. Another may have removed or replaced it already."""
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            node = self.look_up(path)
            if stat.S_IFMT(node.attributes.mode) == kind:
                return node
            self.nodes.forget(node, 1)
        node = self.nodes.add_unnamed()
        node.lookups += 1
        _update(node, self.network.own, node.attributes._replace(mode=kind))
        return node

    def entries(self, path: str) -> list[tuple[str, int, int]]:
        """The name, inode and type of each entry, in the same order on all members."""
        info, shown = os.lstat(path), self.holder.inodes.shown
        found = sorted(os.scandir(path), key=lambda entry: listing.position(entry.name))
        entries = [(entry.name, shown(info.st_dev, entry.inode()), _type_of(entry)) for entry in found]
        self.network.wait_until_settled(self._replica.last_change(f"{path}/"))
        return entries

    def _look_up(self, path: str) -> Node:
        while True:
            info = os.lstat(path)
            node, holder = self.nodes.at(path), holder_of(info)
            node.lookups += 1
            # `find` waits for other members' writes, and pins the file while this lookup waits.
            is_changing = self.holder.has_writers(info) or self._replica.last_change(path)
            if holder is None and stat.S_ISREG(info.st_mode) and is_changing:
                holder = self.network.own
            shown_inode = self.holder.inodes.shown(info.st_dev, info.st_ino)
            try:
                attributes = self.holder.attributes(info) if holder is None else self._find(holder, path)
            except OSError as error:
                has_changed = node.path != path
                self.nodes.forget(node, 1)
                if has_changed:
                    continue
                # It must not look as if the file had never been written.
                raise failure(errno.EIO) from error
            if node.path != path:
                # The answer can be about the file before or after the change. Each needs its own page cache.
                self.nodes.forget(node, 1)
                node = self.nodes.add_unnamed()
                node.lookups += 1
            node.shown_inode = shown_inode
            if stat.S_ISLNK(info.st_mode):
                node.target = os.readlink(path)
            _update(node, holder or self.network.own, attributes)
            return node

    def create(self, path: str, handle: int, flags: int, mode: int) -> Node:
        """Like `look_up`, for a new file, which its holder opens with this handle."""
        own = self.network.own
        try:
            attributes = Attributes(*self.commit("create", path, own, handle, flags, mode))
        finally:
            node = self._replica.created.pop(handle, None)
        # A file that only this member's setup has made was in the way.
        if node is None:
            self.network.call(self._new_holder, Holder.close, handle)
            raise failure(errno.EEXIST)
        _update(node, own if self.roots.is_private(path) else self._new_holder, attributes)
        return node

    def refresh(self, node: Node) -> None:
        """Renews a node's attributes, and notices if another member has begun to write it."""
        if node.holder == self.network.own and node.path is not None:
            info = os.lstat(node.path)
            if holder_of(info) is None:
                return _update(node, node.holder, self.holder.attributes(info))
            found = self.look_up(node.path)
            self.nodes.forget(found, 1)
            return _update(node, found.holder, found.attributes)
        if stat.S_ISREG(node.attributes.mode):
            return self.ask(node, Holder.stat)
        return _update(node, node.holder, node.attributes._replace(links=0))

    def ask(
        self,
        node: Node,
        method: Callable[Concatenate[Holder, int, str | None, int, _P], Attributes],
        *args: _P.args,
        **kwargs: _P.kwargs,
    ) -> None:
        """Renews a node's attributes with its holder's answer."""
        holder = node.holder
        call = self.network.call(holder, method, node.path, node.attributes.inode, *args, **kwargs)
        _update(node, holder, Attributes(*call.result()))

    def is_everywhere(self, node: Node) -> bool:
        """Whether several members may have a copy of this node, as of an upload or a directory."""
        is_written = stat.S_ISREG(node.attributes.mode) and node.attributes.version != 0
        return not is_written and node.path is not None and not self.roots.is_private(node.path)

    def claim(self, node: Node) -> None:
        """Makes sure that only one member has the content of a file that is to be written."""
        while self.is_everywhere(node) and node.path is not None:
            path = node.path
            try:
                self.commit("claim", path)
            except OSError:
                if node.path == path:
                    raise
            if node.path is None:
                raise failure(errno.ESTALE)
            self.refresh(node)
            if node.path == path and self.is_everywhere(node):
                # The member that was to have the file cannot write it.
                raise failure(errno.EACCES)

    def _find(self, holder: int, path: str) -> Attributes:
        return Attributes(*self.network.call(holder, Holder.find, path).result())


def _update(node: Node, holder: int, attributes: Attributes) -> None:
    node.holder, node.attributes, node.found_at = holder, attributes, time.monotonic()


def _type_of(entry: os.DirEntry[str]) -> int:
    if entry.is_file(follow_symlinks=False):
        return stat.S_IFREG
    return stat.S_IFDIR if entry.is_dir(follow_symlinks=False) else stat.S_IFMT(entry.stat(follow_symlinks=False).st_mode)
