"""One TCP connection. A frame is two 32-bit lengths, a JSON object, and raw bytes."""

from __future__ import annotations

import json
import os
import queue
import socket
import struct
import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ..notices import usage

MAX_PAYLOAD_BYTES = 1 << 30
_MAX_HEADER_BYTES = 1 << 16
_LENGTHS = struct.Struct("!II")
_CLOSE_TIMEOUT_S = 5

# A forked DataLoader worker would keep these open, and so hide the death of its parent.
sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()
os.register_at_fork(after_in_child=lambda: list(map(socket.socket.close, list(sockets))))


def spawn(target: Callable[..., object], *args: object) -> threading.Thread:
    thread = threading.Thread(target=target, args=args, name="swarm-sync", daemon=True)
    thread.start()
    return thread


class Connection:
    def __init__(self, link: socket.socket, is_remote: bool) -> None:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sockets.add(link)
        self.link = link
        # The mesh counts up, and any received byte resets it.
        self.silent_beats = 0
        self._is_remote = is_remote
        self._outbox: queue.SimpleQueue[bytes | bytearray | None] = queue.SimpleQueue()
        self._writer = spawn(self._write)

    def send(self, header: dict[str, Any], payload: bytes | bytearray = b"") -> None:
        """Never blocks. The caller keeps other threads from sending at the same time."""
        text = json.dumps(header, separators=(",", ":")).encode()
        self._outbox.put(_LENGTHS.pack(len(text), len(payload)) + text)
        if payload:
            self._outbox.put(payload)

    def receive(self) -> tuple[dict[str, Any], bytearray]:
        header_bytes, payload_bytes = _LENGTHS.unpack(self._read(_LENGTHS.size))
        if header_bytes > _MAX_HEADER_BYTES or payload_bytes > MAX_PAYLOAD_BYTES:
            raise ValueError("the frame is too large")
        return dict(json.loads(self._read(header_bytes))), self._read(payload_bytes)

    def close(self, drain: bool = False) -> None:
        self._outbox.put(None)
        if drain:
            self._writer.join(_CLOSE_TIMEOUT_S)
        with suppress(OSError):
            self.link.shutdown(socket.SHUT_RDWR)
        self.link.close()

    def _read(self, count: int) -> bytearray:
        data = bytearray()
        while len(data) < count:
            part = self.link.recv(min(count - len(data), 1 << 20))
            if not part:
                raise ConnectionResetError
            data += part
            self.silent_beats = 0
        return data

    def _write(self) -> None:
        # The reader reports a broken connection.
        with suppress(OSError):
            while (data := self._outbox.get()) is not None:
                self.link.sendall(data)
                usage.sent_bytes += len(data) if self._is_remote else 0
