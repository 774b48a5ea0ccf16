"""What both sides use. A client sends the secret, the server answers `ACCEPTED`, and the rest is SFTP."""

from __future__ import annotations

import json
import os
import subprocess
import threading
from typing import Callable, NamedTuple

ACCEPTED = b"+"
HANDSHAKE_TIMEOUT_S = 30


class Settings(NamedTuple):
    is_server: bool
    # The path of sftp-server or sshfs.
    program: str
    # The program's working directory, and the shared directories below it.
    base: str
    dirs: list[str]
    # Where the lead listens.
    address: str
    port: int
    secret: str
    fuse_socket: str


def report(event: str, detail: str = "") -> None:
    os.write(1, json.dumps({"event": event, "detail": detail}).encode() + b"\n")


def in_background(work: Callable[..., None], *args: object) -> None:
    threading.Thread(target=work, args=args, daemon=True).start()


def start(argv: list[str], stdio: int, *descriptors: int) -> subprocess.Popen[bytes]:
    """Starts a program that dies with the calling thread, and not from the signal of a failed write."""
    command = ["setpriv", "--pdeathsig=KILL", *argv]
    return subprocess.Popen(command, stdin=stdio, stdout=stdio, pass_fds=descriptors, restore_signals=False)
