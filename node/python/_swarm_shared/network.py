"""Calls between the members. A member is named by its IPv4 address, as a number.

A caller connects, sends the job's secret, and then pipelines its calls. Each message says how many changes of names its
sender has applied, and is handled only once the receiver has applied as many. Calls have no deadline of their own:
they wait through an outage until the node says that a member is lost, or ends this process.
"""

from __future__ import annotations

import contextlib
import errno
import functools
import hmac
import io
import itertools
import json
import os
import queue
import socket
import struct
import threading
import time
from collections.abc import Iterator
from typing import Any, Callable, Concatenate, Generic, ParamSpec, TypeVar

from .threads import LOCK, in_background, serve, wait

_P = ParamSpec("_P")
_R = TypeVar("_R")

# The lengths of a message's JSON, and of the bytes that follow it.
_HEADER = struct.Struct("!II")
_MAX_PART_BYTES = 4 << 20
_CONNECT_S, _RETRY_S = 10, 0.1
_PING_EVERY_S, _SILENCE_S = 0.5, 5


def member_at(address: str) -> int:
    return int.from_bytes(socket.inet_aton(address), "big")


def failure(number: int) -> OSError:
    return OSError(number, os.strerror(number))


class Call(Generic[_R]):
    def __init__(self) -> None:
        self.is_done = False
        self.error = 0
        self._value: Any = None
        self._done: threading.Condition | None = None
        self.on_done: Callable[[int, Any], None] | None = None

    def finish(self, error: int, value: Any = None) -> None:
        self.is_done, self.error, self._value = True, error, value
        if self._done is not None:
            self._done.notify_all()
        if self.on_done is not None:
            self.on_done(error, value)

    def wait(self) -> None:
        if not self.is_done:
            self._done = self._done or threading.Condition(LOCK)
            wait(self._done, lambda: self.is_done)

    def result(self) -> _R:
        self.wait()
        if self.error:
            raise failure(self.error)
        return self._value


class _Connection:
    """Sends from a thread of its own, so that a full socket holds up nothing else."""

    def __init__(self) -> None:
        self.outbox: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        self.calls: dict[int, Call[Any]] = {}
        self.heard_at = time.monotonic()


class Network:
    def __init__(self, own: int, lead: int, port: int, secret: bytes, on_lost: Callable[[int], None]) -> None:
        self.own, self.lead = own, lead
        self._handlers: dict[str, Callable[..., Any]] = {}
        self.lost: set[int] = set()
        self._port, self._secret, self._on_lost = port, secret, on_lost
        self._outgoing: dict[int, _Connection] = {}
        self._incoming: dict[int, _Connection] = {}
        self._numbers = itertools.count()
        # How many changes of names this member has applied, and how many all members have.
        self.applied = self.settled = 0
        self._advanced = threading.Condition(LOCK)
        self.offer(self.ping, self.settle)

    def offer(self, *methods: Callable[..., Any]) -> None:
        """Each gets the caller and the call's arguments, and may return a `Call` to answer later.

        Bytes can be the last argument, or the result. Tuples arrive as lists.
        """
        self._handlers.update({method.__name__: method for method in methods})

    def ping(self, caller: int) -> None:
        """The answer shows that this member is there."""

    def settle(self, caller: int, number: int) -> None:
        self.settled = max(self.settled, number)
        self._advanced.notify_all()

    def wait_until_settled(self, number: int) -> None:
        wait(self._advanced, lambda: self.settled >= number or self.lead in self.lost)

    def listen(self) -> None:
        listener = socket.create_server(self._address_of(self.own))

        def accept() -> None:
            while True:
                with contextlib.suppress(ConnectionError):
                    in_background(self._admit, listener.accept()[0])

        in_background(accept)

    def call(
        self, member: int, method: Callable[Concatenate[Any, int, _P], _R], /, *args: _P.args, **_: _P.kwargs
    ) -> Call[_R]:
        """Calls of one member begin in order. A method of this member has run when this returns."""
        name = method.__name__
        if member == self.own:
            return self._handle(member, name, args)
        call: Call[_R] = Call()
        if member in self.lost:
            call.finish(errno.EIO)
        else:
            if member not in self._outgoing:
                self._outgoing[member] = _Connection()
                in_background(self._connect, member, self._outgoing[member])
            number = next(self._numbers)
            self._outgoing[member].calls[number] = call
            self._send(self._outgoing[member], number, name, *args)
        return call

    def drop(self, member: int) -> None:
        """Fails all calls of a member, for good."""
        if member in self.lost:
            return
        self.lost.add(member)
        self._on_lost(member)
        self._advanced.notify_all()
        for connection in filter(None, (self._outgoing.pop(member, None), self._incoming.pop(member, None))):
            connection.outbox.put(None)
            for call in connection.calls.values():
                call.finish(errno.EIO)

    def drop_silent_members(self) -> None:
        """Never returns. It is for a job that stops, whose programs must not wait for a lost member to save their work."""
        began_at = time.monotonic()
        while True:
            with LOCK:
                for member, connection in list(self._outgoing.items()):
                    if time.monotonic() - max(connection.heard_at, began_at) > _SILENCE_S:
                        self.drop(member)
                    self.call(member, Network.ping)
            time.sleep(_PING_EVERY_S)

    def _address_of(self, member: int) -> tuple[str, int]:
        return socket.inet_ntoa(member.to_bytes(4, "big")), self._port

    def _connect(self, member: int, connection: _Connection) -> None:
        while member not in self.lost:
            connected = socket.socket()
            with contextlib.suppress(OSError):
                connected.settimeout(_CONNECT_S)
                connected.connect(self._address_of(member))
                connected.sendall(self._secret + self.own.to_bytes(4, "big"))
                # Without WireGuard, a proxy accepts the connection even if the member does not listen yet.
                if connected.recv(1):
                    return self._run(member, connection, connected, self._on_reply)
            connected.close()
            time.sleep(_RETRY_S)
        return None

    def _admit(self, connected: socket.socket) -> None:
        connected.settimeout(_CONNECT_S)
        with connected, contextlib.suppress(OSError):
            with connected.makefile("rb") as received:
                greeting = received.read(len(self._secret) + 4)
            member = int.from_bytes(greeting[-4:], "big")
            if hmac.compare_digest(greeting[:-4], self._secret) and member not in self.lost:
                connected.sendall(b"+")
                connection = self._incoming[member] = _Connection()
                self._run(member, connection, connected, self._on_call)

    def _run(self, member: int, connection: _Connection, connected: socket.socket, receive: Callable[..., None]) -> None:
        connected.settimeout(None)
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        received = connected.makefile("rb")

        def read() -> Iterator[Callable[[], None]]:
            with contextlib.suppress(OSError, ValueError, struct.error):
                while True:
                    yield functools.partial(receive, member, connection, *_read_message(received))
            received.close()
            yield functools.partial(self.drop, member)

        serve(read)
        with connected, contextlib.suppress(OSError):
            for message in iter(connection.outbox.get, None):
                connected.sendall(message)
            connected.shutdown(socket.SHUT_RDWR)

    def _send(self, connection: _Connection, number: int, *values: Any) -> None:
        has_bytes = isinstance(values[-1], (bytes, memoryview))
        text = json.dumps([number, self.applied, has_bytes, *values[: len(values) - has_bytes]]).encode()
        data = values[-1] if has_bytes else b""
        connection.outbox.put(_HEADER.pack(len(text), len(data)) + text + data)

    def _on_call(self, caller: int, connection: _Connection, number: int, applied: int, name: str, *args: Any) -> None:
        if name == "apply" and caller == self.lead:
            self.applied = applied
            self._advanced.notify_all()
        self._catch_up(applied)
        if caller in self.lost:
            return
        call, reply = self._handle(caller, name, args), functools.partial(self._send, connection, number)
        if call.is_done:
            reply(call.error, None if call.error else call.result())
        else:
            call.on_done = reply

    def _on_reply(self, member: int, connection: _Connection, number: int, applied: int, error: int, value: Any) -> None:
        connection.heard_at = time.monotonic()
        self._catch_up(applied)
        if member not in self.lost:
            connection.calls.pop(number).finish(error, value)

    def _catch_up(self, applied: int) -> None:
        """Later messages of the connection wait too."""
        self._advanced.wait_for(lambda: self.applied >= applied or self.lead in self.lost)

    def _handle(self, caller: int, name: str, args: tuple[Any, ...]) -> Call[Any]:
        call: Call[Any] = Call()
        try:
            value = self._handlers[name](caller, *args)
            if isinstance(value, Call):
                return value
            call.finish(0, value)
        except OSError as error:
            call.finish(error.errno or errno.EIO)
        return call


def _read_message(received: io.BufferedReader) -> list[Any]:
    text_bytes, data_bytes = _HEADER.unpack(received.read(_HEADER.size))
    if max(text_bytes, data_bytes) > _MAX_PART_BYTES:
        raise ValueError("the message is too long")
    number, applied, has_bytes, *values = json.loads(received.read(text_bytes))
    data = received.read(data_bytes)
    if len(data) < data_bytes:
        raise ValueError("the message is incomplete")
    return [number, applied, *values, *([data] if has_bytes else [])]
