"""Serves the lead's files to the other members. It runs in Ray's launcher, with the rights and the view of the job."""

from __future__ import annotations

import contextlib
import errno
import hmac
import os
import shutil
import socket
import stat
import threading
from collections.abc import Callable, Iterator
from typing import Any

from _swarm_lead.wire import BLOCK_BYTES, Connection, digest, secret
from _swarm_root import ROOT


def accept_all(listener: socket.socket) -> None:
    """Never returns."""
    while True:
        threading.Thread(target=_serve, args=(listener.accept()[0],), daemon=True).start()


def _serve(accepted: socket.socket) -> None:
    with contextlib.suppress(OSError), contextlib.closing(Connection(accepted)) as connection:
        expected = secret()
        if not hmac.compare_digest(connection.receive(len(expected)), expected):
            return
        # A task may keep a file open for hours, so only a dead peer ends the connection.
        accepted.settimeout(None)
        accepted.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        while True:
            name, *args = connection.receive_json()
            try:
                value = _TRANSFERS[name](connection, *args) if name in _TRANSFERS else _CALLS[name](*args)
            except OSError as error:
                connection.send_json({"error": [error.errno or errno.EIO, error.strerror or str(error), error.filename]})
            else:
                connection.send_json({"value": value})


def _info(path: str) -> tuple[bool, int, int] | None:
    """Whether it is a directory, its size and its time. Like pyarrow, this follows links."""
    try:
        info = os.stat(path)
    except (FileNotFoundError, NotADirectoryError):
        return None
    return stat.S_ISDIR(info.st_mode), info.st_size, info.st_mtime_ns


def _walk(folder: str, is_recursive: bool, prefix: str = "") -> Iterator[tuple[str, object]]:
    for name in os.listdir(folder):
        path = os.path.join(folder, name)
        if info := _info(path):
            yield prefix + name, info
            if is_recursive and info[0]:
                with contextlib.suppress(FileNotFoundError):
                    yield from _walk(path, True, f"{prefix}{name}/")


def _create_dir(path: str, is_recursive: bool) -> None:
    if not is_recursive:
        os.stat(os.path.dirname(path))
    os.makedirs(path, exist_ok=True)


def _delete_dir_contents(folder: str) -> None:
    for entry in list(os.scandir(folder)):
        if entry.is_dir(follow_symlinks=False):
            shutil.rmtree(entry.path)
        else:
            os.remove(entry.path)


def _open(path: str, members_size: int | None) -> tuple[int, int, int, str | None]:
    """The inode, size and time of a file, and its digest if the member's copy may be equal."""
    with open(path, "rb") as file:
        info = os.fstat(file.fileno())
    return info.st_ino, info.st_size, info.st_mtime_ns, digest(path) if info.st_size == members_size else None


def _read(connection: Connection, path: str, inode: int, start: int, count: int) -> None:
    try:
        with open(path, "rb") as file:
            if os.fstat(file.fileno()).st_ino != inode:
                raise OSError(errno.ESTALE, "the file was replaced while it was read", path)
            file.seek(start)
            while block := file.read(min(count, BLOCK_BYTES)):
                connection.send(block)
                count -= len(block)
    finally:
        connection.send(b"")


def _write(connection: Connection, path: str, appends: bool, creates_parent: bool) -> None:
    """Answers twice: when the file is open, and when it is closed."""
    if creates_parent:
        os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "ab" if appends else "wb") as file:
        connection.send_json({"value": file.tell()})
        content = connection.receive_content()
        try:
            file.writelines(content)
        finally:
            # The member reads the error only after it has sent everything.
            for _ in content:
                pass


_TRANSFERS: dict[str, Callable[..., None]] = {"read": _read, "write": _write}
_CALLS: dict[str, Callable[..., Any]] = {
    "root": lambda: ROOT,
    "info": lambda paths: [_info(path) for path in paths],
    "list": lambda folder, is_recursive: list(_walk(folder, is_recursive)),
    "open": _open,
    "create_dir": _create_dir,
    "delete_dir": shutil.rmtree,
    "delete_dir_contents": _delete_dir_contents,
    "delete_file": os.remove,
    "move": os.replace,
}
