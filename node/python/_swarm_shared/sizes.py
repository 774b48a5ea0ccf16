"""Makes sure that the kernel learns when another member has made an open file longer.

The kernel ignores the attributes in an answer if the file's cache was invalidated since it asked, as each lock does. A
read would then end early. Storing the last byte in the cache sets the size in any case.
"""

from __future__ import annotations

import contextlib
import threading

from .holder import Holder
from .kernel import Kernel
from .network import Network
from .nodes import Node
from .threads import LOCK, wait


class Sizes:
    def __init__(self, kernel: Kernel, network: Network) -> None:
        self._kernel, self._network = kernel, network
        self._growing: set[Node] = set()
        self._grown = threading.Condition(LOCK)

    def announce(self, node: Node) -> None:
        """Call it before an answer with the node's attributes. Until then, no program can have changed the new bytes."""
        wait(self._grown, lambda: node not in self._growing)
        while node.cached_handles and node.attributes.size > node.known_size:
            size = node.attributes.size
            self._growing.add(node)
            # The file may be gone, or shorter again.
            with contextlib.suppress(OSError):
                self._grow(node, size)
            node.known_size = max(node.known_size, size)
            self._growing.remove(node)
            self._grown.notify_all()

    def _grow(self, node: Node, size: int) -> None:
        last = self._network.call(node.holder, Holder.byte_at, node.path, node.attributes.inode, size - 1).result()
        if last and size > node.known_size:
            # The page at the old end is filled up with zeros.
            self._kernel.invalidate(node.number, node.known_size)
            self._kernel.store(node.number, size - 1, last)
            self._kernel.invalidate(node.number, size - 1)
