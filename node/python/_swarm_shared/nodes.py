"""The files and directories that the kernel knows by a number, and their current paths."""

from __future__ import annotations

import itertools

from .attributes import Attributes

_UNKNOWN = Attributes(0, 0, 0, 0, 0, 0, 0, 0, 0)


class Node:
    def __init__(self, number: int, path: str | None) -> None:
        self.number = number
        # None once it is deleted or replaced.
        self.path = path
        # Whether another member has renamed it.
        self.is_moved = False
        # How many lookups the kernel has yet to forget.
        self.lookups = 0
        # The number that programs see, which differs between members.
        self.shown_inode = 0
        # From the last lookup: the member that has the content, and what it has said.
        self.holder, self.attributes, self.found_at = 0, _UNKNOWN, 0.0
        # Of a link, which may be replaced before the kernel reads it.
        self.target = ""
        # The version in the kernel's page cache.
        self.cached_version = -1
        self.cached_handles = 0
        # The size that the kernel has been told, or has written itself.
        self.known_size = 0
        self.has_record_locks = False


class Nodes:
    def __init__(self) -> None:
        self.by_number: dict[int, Node] = {}
        self._by_path: dict[str, list[Node]] = {}
        # The kernel calls the root of each mount 1.
        self._numbers = itertools.count(2)

    def at(self, path: str) -> Node:
        """A file that another member has renamed gets a second node.

        The kernel looks up both names before a rename. If they gave one node, it would report success without asking.
        """
        nodes = self._by_path.setdefault(path, [])
        if not nodes or nodes[-1].is_moved:
            nodes.append(self.add_unnamed())
            nodes[-1].path = path
        return nodes[-1]

    def add_unnamed(self) -> Node:
        node = Node(next(self._numbers), None)
        self.by_number[node.number] = node
        return node

    def forget(self, node: Node, lookups: int) -> None:
        node.lookups -= lookups
        if node.lookups == 0:
            del self.by_number[node.number]
            if node.path is not None:
                self._by_path[node.path].remove(node)
                if not self._by_path[node.path]:
                    del self._by_path[node.path]
                node.path = None

    def remove(self, path: str) -> None:
        for node in self._by_path.pop(path, []):
            node.path = None

    def move(self, old: str, new: str, is_folder: bool, is_own: bool) -> None:
        self.remove(new)
        below = [path for path in self._by_path if path.startswith(f"{old}/")] if is_folder else []
        for path in [old, *below]:
            for node in self._by_path.pop(path, []):
                node.path = new + path[len(old) :]
                node.is_moved |= path == old and not is_own
                self._by_path.setdefault(node.path, []).append(node)
