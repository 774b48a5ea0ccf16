"""A numbered series of exchanges in which each member sends one message to all others."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable

import torch

from ..codec import from_bytes, to_bytes
from ..notices import SyncError
from .connection import MAX_PAYLOAD_BYTES
from .mesh import Mesh, Message

# Blocks for as long as the given function names processes that are awaited.
Wait = Callable[[Callable[[], Collection[int]]], None]


class Channel:
    def __init__(self, mesh: Mesh, name: str, lane: int, members: Iterable[int], wait: Wait, window: int = 1) -> None:
        """`window` is how many exchanges may be posted but not yet collected."""
        self.members = list(members)
        self.count = 0
        self._mesh, self._name, self._lane, self._wait, self._window = mesh, name, lane, wait, window
        self._collected: deque[str] = deque()

    def next_key(self) -> str:
        self.count += 1
        return f"{self._name}/{self.count}"

    def post(self, payload: bytearray, keep: bool = True) -> str:
        if len(payload) > MAX_PAYLOAD_BYTES:
            raise SyncError("--sync local allows 1 GiB per collective. Split the tensor, or run without --sync")
        mesh, key, message = self._mesh, self.next_key(), Message(self._lane, list(self.members), payload)
        with mesh.changed:
            if keep:
                mesh.inbox.setdefault(key, {})[mesh.place.id] = message
            mesh.send(key, message, mesh.place.id)
        return key

    def collect(self, key: str) -> dict[int, bytearray]:
        """The messages by sender, in order. Lost members may be missing, but then they are for all survivors."""
        mesh = self._mesh

        def awaited() -> list[int]:
            missing = [each for each in self.members if each not in mesh.inbox.get(key, ())]
            alive = [each for each in missing if each not in mesh.lost]
            # Forwarding needs nothing of the others' scripts, so that wait names only this process.
            return alive or ([mesh.place.id] if missing and mesh.disagreeing(self.members, self._lane) else [])

        self._wait(awaited)
        with mesh.changed:
            messages = mesh.inbox.get(key, {})
            # A slower member may still need the last ones forwarded.
            self._collected.append(key)
            if len(self._collected) > self._window:
                mesh.inbox.pop(self._collected.popleft(), None)
            return {each: messages[each].payload for each in sorted(self.members) if each in messages}

    def gather(self, data: bytes = b"") -> dict[int, bytes]:
        return {sender: bytes(part) for sender, part in self.collect(self.post(bytearray(data))).items()}

    def broadcast(self, tensor: torch.Tensor, source: int) -> bool:
        parts = self.collect(self.post(to_bytes(tensor) if source == self._mesh.place.id else bytearray()))
        if source in parts:
            tensor.copy_(from_bytes(parts[source], tensor.dtype).view(tensor.shape))
        return source in parts
