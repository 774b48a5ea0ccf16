"""The lead's side: one sftp-server for each mount of another member."""

from __future__ import annotations

import contextlib
import hmac
import socket

from .common import ACCEPTED, HANDSHAKE_TIMEOUT_S, Settings, in_background, report, start

_CHUNK_BYTES = 1 << 18


def serve(settings: Settings) -> None:
    with socket.create_server((settings.address, settings.port)) as listener:
        report("ready")
        while True:
            with contextlib.suppress(ConnectionError):
                in_background(_serve_member, listener.accept()[0], settings)


def _is_member(connection: socket.socket, secret: bytes) -> bool:
    connection.settimeout(HANDSHAKE_TIMEOUT_S)
    with contextlib.suppress(OSError), connection.makefile("rb") as received:
        if hmac.compare_digest(received.read(len(secret)), secret):
            connection.sendall(ACCEPTED)
            return True
    return False


def _serve_member(connection: socket.socket, settings: Settings) -> None:
    if not _is_member(connection, settings.secret.encode()):
        connection.close()
        return
    connection.settimeout(None)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    # sftp-server never sees the connection end. So a lost member's half-written files stay open, and get no backup.
    near, far = socket.socketpair()
    # The member has applied its own umask.
    process = start([settings.program, "-u", "0"], far.fileno())
    in_background(_copy, connection, near)
    in_background(_copy, near, connection)
    process.wait()
    report("broken", "sftp-server ended")


def _copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while chunk := source.recv(_CHUNK_BYTES):
            target.sendall(chunk)
