"""A member's calls to the lead's file server, and the files that it has open there."""

from __future__ import annotations

import contextlib
import io
import os
import select
import socket
import time
from collections.abc import Iterator
from typing import Any

from _swarm_lead.wire import BLOCK_BYTES, TIMEOUT_S, Connection, secret


class Client:
    """Thread-safe: each call has a connection to itself, and leaves it for the next."""

    def __init__(self, address: str) -> None:
        host, _, port = address.rpartition(":")
        self._address = host, int(port)
        self._idle: list[Connection] = []
        # The errors with which writes ended, by the path on the lead.
        self.failed_writes: dict[str, OSError] = {}
        os.register_at_fork(after_in_child=self._idle.clear)

    def call(self, *request: object) -> Any:
        with self.request(*request) as connection:
            answer = connection.receive_json()
        return _value(answer)

    @contextlib.contextmanager
    def request(self, *request: object) -> Iterator[Connection]:
        connection = self.take()
        try:
            connection.send_json(request)
            yield connection
        except BaseException:
            connection.close()
            raise
        self.release(connection)

    def take(self) -> Connection:
        with contextlib.suppress(IndexError):
            while _is_closed(connection := self._idle.pop()):
                connection.close()
            return connection
        try:
            connection = Connection(self._connect())
        except OSError as error:
            raise ConnectionError(f"cannot reach the files of the job's lead: {error}") from error
        connection.send(secret())
        return connection

    def _connect(self) -> socket.socket:
        # The kernel gives up after two minutes, and an outage may last longer.
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                return socket.create_connection(self._address, TIMEOUT_S)
            except TimeoutError:
                if time.monotonic() >= deadline:
                    raise

    def release(self, connection: Connection) -> None:
        self._idle.append(connection)


class Reader(io.RawIOBase):
    def __init__(self, client: Client, path: str, inode: int, size: int) -> None:
        self._client, self._path, self._inode, self.size = client, path, inode, size
        self._at = 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        self._at = offset + (0, self._at, self.size)[whence]
        return self._at

    def readinto(self, buffer: Any) -> int:
        wanted, count = min(len(buffer), self.size - self._at), 0
        if wanted <= 0:
            return 0
        with self._client.request("read", self._path, self._inode, self._at, wanted) as connection:
            for block in connection.receive_content():
                buffer[count : count + len(block)] = block
                count += len(block)
            _value(connection.receive_json())
        self._at += count
        return count


class Writer(io.RawIOBase):
    """Streams without waiting for answers, so the lead's errors are raised by `close`."""

    _connection: Connection | None = None

    def __init__(self, client: Client, path: str, appends: bool, creates_parent: bool) -> None:
        self._client, self._path = client, path
        client.failed_writes.pop(path, None)
        self._connection = client.take()
        with self._connected() as connection:
            connection.send_json(["write", path, appends, creates_parent])
            self._at: int = _value(connection.receive_json())

    def writable(self) -> bool:
        return True

    def tell(self) -> int:
        return self._at

    def write(self, data: Any) -> int:
        content = memoryview(data).cast("B")
        with self._connected() as connection:
            for start in range(0, len(content), BLOCK_BYTES):
                connection.send(content[start : start + BLOCK_BYTES])
        self._at += len(content)
        return len(content)

    def close(self) -> None:
        super().close()
        if self._connection is not None:
            with self._connected() as connection:
                connection.send(b"")
                _value(connection.receive_json())
            self._connection = None
            self._client.release(connection)

    @contextlib.contextmanager
    def _connected(self) -> Iterator[Connection]:
        if self._connection is None:
            raise OSError(f"{self._path} is no longer open on the job's lead")
        try:
            yield self._connection
        except BaseException as error:
            self._connection.close()
            self._connection = None
            if isinstance(error, OSError):
                self._client.failed_writes[self._path] = error
            raise


def _value(answer: dict[str, Any]) -> Any:
    if "error" in answer:
        number, text, path = answer["error"]
        raise OSError(number, f"{text} on the job's lead", path)
    return answer["value"]


def _is_closed(idle: Connection) -> bool:
    poll = select.poll()
    poll.register(idle.socket, select.POLLIN)
    return bool(poll.poll(0))
