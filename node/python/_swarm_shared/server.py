"""The lead's side: one sftp-server for each mount of another member."""

from __future__ import annotations

import contextlib
import hmac
import os
import socket
import sys
from typing import Callable

from .common import ACCEPTED, HANDSHAKE_TIMEOUT_S, Settings, in_background, report, start
from .databases import DatabaseWatch

_CHUNK_BYTES = 1 << 18


def serve(settings: Settings) -> None:
    watches: list[DatabaseWatch] = []
    in_background(_check_at_end, watches)
    with socket.create_server((settings.address, settings.port)) as listener:
        report("ready")
        while True:
            with contextlib.suppress(ConnectionError):
                in_background(_serve_member, listener.accept()[0], settings, watches)


def _check_at_end(watches: list[DatabaseWatch]) -> None:
    """The lead may have written after the last request of the others."""
    sys.stdin.readline()
    for watch in watches:
        watch.check()
    report("checked")


def _is_member(connection: socket.socket, secret: bytes) -> bool:
    connection.settimeout(HANDSHAKE_TIMEOUT_S)
    with contextlib.suppress(OSError), connection.makefile("rb") as received:
        if hmac.compare_digest(received.read(len(secret)), secret):
            connection.sendall(ACCEPTED)
            return True
    return False


def _serve_member(connection: socket.socket, settings: Settings, watches: list[DatabaseWatch]) -> None:
    if not _is_member(connection, settings.secret.encode()):
        connection.close()
        return
    connection.settimeout(None)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    # sftp-server never sees the connection end. So a lost member's half-written files stay open, and get no backup.
    near, far = socket.socketpair()
    # The member has applied its own umask.
    process = start([settings.program, "-u", "0"], far.fileno())
    watch = DatabaseWatch(lambda path: report("database", os.path.relpath(path.decode(errors="replace"), settings.base)))
    watches.append(watch)
    in_background(_copy, connection, near, watch.on_request)
    in_background(_copy, near, connection, watch.on_response)
    process.wait()
    report("broken", "sftp-server ended")


def _copy(source: socket.socket, target: socket.socket, on_packet: Callable[[bytes], None]) -> None:
    with contextlib.suppress(OSError), source.makefile("rb", _CHUNK_BYTES) as packets:
        while (length := packets.read(4)) and (packet := packets.read(int.from_bytes(length, "big"))):
            on_packet(packet)
            target.sendall(length + packet)
