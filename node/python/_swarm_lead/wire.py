"""The connection between a member and the lead's file server.

Each frame is a length and that many bytes. The client's first frame is `secret()`. A request is the JSON array
`[operation, *arguments]`, and its answer is `{"value": …}` or `{"error": [errno, text, path]}`. A file's content is a
series of frames that ends with an empty one.
"""

from __future__ import annotations

import functools
import hashlib
import json
import os
import socket
from collections.abc import Iterator
from typing import Any

from _swarm_root import ROOT

BLOCK_BYTES = 1 << 20
# Longer than the node takes to give up a silent member.
TIMEOUT_S = 600
_LENGTH_BYTES = 4
# Hashing a smaller file may take less than a tick of the file system's clock, so its times could miss a change.
_MIN_CACHED_BYTES = 16 << 20


class Connection:
    def __init__(self, connected: socket.socket) -> None:
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connected.settimeout(TIMEOUT_S)
        self.socket = connected
        self._input = connected.makefile("rb")

    def send(self, frame: bytes | memoryview) -> None:
        self.socket.sendall(len(frame).to_bytes(_LENGTH_BYTES, "big") + frame)

    def send_json(self, value: object) -> None:
        self.send(json.dumps(value).encode())

    def receive(self, max_bytes: int | None = None) -> bytes:
        length = int.from_bytes(self._read(_LENGTH_BYTES), "big")
        if max_bytes is not None and length > max_bytes:
            raise ConnectionError("the frame is too long")
        return self._read(length)

    def receive_json(self) -> Any:
        return json.loads(self.receive())

    def receive_content(self) -> Iterator[bytes]:
        return iter(self.receive, b"")

    def close(self) -> None:
        self._input.close()
        self.socket.close()

    def _read(self, count: int) -> bytes:
        data = self._input.read(count)
        if len(data) < count:
            raise ConnectionError("the connection to the lead's files was closed")
        return data


def secret() -> bytes:
    """Proves membership. Without a network namespace, other users of a provider's machine can reach the server."""
    with open(f"{ROOT}/ray/token", "rb") as token:
        return hashlib.sha256(b"swarm/lead-files/v1|" + token.read()).digest()


def digest(path: str) -> str:
    """Identifies a file's content, so that a member can read its own copy instead of the lead's."""
    info = os.stat(path)
    compute = _digest if info.st_size >= _MIN_CACHED_BYTES else _digest.__wrapped__
    return compute(path, (info.st_ino, info.st_size, info.st_ctime_ns))


@functools.lru_cache(maxsize=16384)
def _digest(path: str, _version: tuple[int, ...]) -> str:
    hashed = hashlib.sha256()
    with open(path, "rb") as file:
        while block := file.read(BLOCK_BYTES):
            hashed.update(block)
    return hashed.hexdigest()
