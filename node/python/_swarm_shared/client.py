"""The other members' side: one sshfs for each directory, on a mount that the node has made."""

from __future__ import annotations

import contextlib
import os
import select
import socket
import subprocess
import time

from .common import ACCEPTED, HANDSHAKE_TIMEOUT_S, Settings, in_background, report, start

_RETRY_S = 0.1
_WATCH_EVERY_MS = 200

# Close-to-open consistency: each use of a path asks the lead, and renews the file's attributes. They are cached only for
# reads of an open file, each of which would otherwise take a round trip. Writes are pipelined, and `close` waits for them.
_OPTIONS = "passive,dir_cache=no,entry_timeout=0,negative_timeout=0,attr_timeout=1,max_write=65536"


def mount(settings: Settings) -> None:
    options = _OPTIONS
    # Newer versions refuse links like `../best`. Here they lead only to what the job can read anyway.
    if b"no_contain_symlinks" in subprocess.run([settings.program, "-h"], capture_output=True, check=False).stdout:
        options += ",no_contain_symlinks"
    connections = {os.path.join(settings.base, directory): _connect(settings) for directory in settings.dirs}
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(settings.fuse_socket)
        listener.listen(len(connections))
        report("connected")
        for path, connection in connections.items():
            # The device stays open here. If sshfs ends, programs then wait until the job has failed: many would take an
            # error for an empty directory.
            with listener.accept()[0] as sender:
                user, [device], *_ = socket.recv_fds(sender, 16, 1)
            argv = [settings.program, f"lead:{path}", f"/dev/fd/{device}", "-o", f"{options},uid={int(user)},gid={int(user)}"]
            in_background(_watch, start(argv, connection.fileno(), device), connection)
    os.unlink(settings.fuse_socket)
    # In a child, since a process that holds the descriptors could not be killed while it waits for them.
    if start(["stat", *connections], subprocess.DEVNULL).wait() != 0:
        raise OSError("the mount cannot be read")
    report("ready")


def _connect(settings: Settings) -> socket.socket:
    """Tries until the lead is ready. The node has the deadline."""
    while True:
        connection = socket.socket()
        with contextlib.suppress(OSError):
            connection.settimeout(HANDSHAKE_TIMEOUT_S)
            connection.connect((settings.address, settings.port))
            connection.sendall(settings.secret.encode())
            if connection.recv(1) == ACCEPTED:
                connection.settimeout(None)
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                return connection
        connection.close()
        time.sleep(_RETRY_S)


def _watch(sshfs: subprocess.Popen[bytes], connection: socket.socket) -> None:
    closed = select.poll()
    closed.register(connection, select.POLLRDHUP)
    while not closed.poll(_WATCH_EVERY_MS):
        if sshfs.poll() is not None:
            report("broken", "sshfs ended")
            return
    sshfs.kill()
    report("disconnected")
