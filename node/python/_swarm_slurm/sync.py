"""Copies changes of the working directory between the first node and another, in place of a shared file system."""

from __future__ import annotations

import filecmp
import json
import os
import shutil
import stat
import tempfile
from contextlib import suppress
from multiprocessing.connection import Connection

from _swarm_root import placed, unplaced

# A stamp for each path, which changes when the file does.
Listing = dict[str, str]
PARTIAL = ".swarm-sync-"


def stamp(path: str) -> str | None:
    try:
        info = os.lstat(path)
    except (FileNotFoundError, NotADirectoryError):
        return None
    if stat.S_ISLNK(info.st_mode):
        return "link " + unplaced(os.readlink(path))
    if stat.S_ISREG(info.st_mode):
        return f"file {info.st_size} {info.st_mtime_ns} {stat.S_IMODE(info.st_mode)}"
    return "directory" if stat.S_ISDIR(info.st_mode) else None


def listing(root: str) -> Listing:
    found = {}
    # The directories of `--shared` need no copy.
    shared = {os.path.join(root, name) for name in json.loads(os.environ.get("SWARM_SHARED_PATHS", "[]"))}
    for parent, folders, files in os.walk(root):
        folders[:] = [name for name in folders if name != "__pycache__" and os.path.join(parent, name) not in shared]
        for name in folders + files:
            path = os.path.join(parent, name)
            if not name.startswith(PARTIAL) and (now := stamp(path)):
                found[os.path.relpath(path, root)] = now
    return found


def send_changes(peer: Connection, root: str, agreed: Listing) -> None:
    """Both directions update `agreed`, the last state that the two nodes had in common."""
    current = listing(root)
    for name in sorted(agreed.keys() - current.keys(), reverse=True):
        peer.send((name, agreed.pop(name), None))
    for name, now in sorted(current.items()):
        if agreed.get(name) == now:
            continue
        peer.send((name, agreed.get(name), now))
        agreed[name] = now
        if now.startswith("file"):
            # A running task may have removed it, which the next exchange reports.
            with suppress(FileNotFoundError), open(os.path.join(root, name), "rb") as file:
                while data := file.read(1 << 20):
                    peer.send_bytes(data)
            peer.send_bytes(b"")
    peer.send(None)


def receive_changes(peer: Connection, root: str, agreed: Listing) -> list[str]:
    """Returns the files that both nodes have changed differently. They are left as they are."""
    conflicts = []
    for name, before, now in iter(peer.recv, None):
        path = os.path.join(root, name)
        kind, _, details = (now or "").partition(" ")
        partial = receive_file(peer, root, details) if kind == "file" else None
        own = stamp(path)
        if own == before:
            if own == "directory":
                shutil.rmtree(os.path.join(path, "__pycache__"), ignore_errors=True)
                with suppress(OSError):
                    os.rmdir(path)
            elif own and not partial:
                os.unlink(path)
            if partial:
                os.replace(partial, path)
            elif kind == "link":
                os.symlink(placed(details), path)
            elif kind == "directory":
                os.makedirs(path, exist_ok=True)
        else:
            is_same = os.path.isfile(path) and filecmp.cmp(partial, path, shallow=False) if partial else own == now
            if partial:
                os.unlink(partial)
            if not is_same:
                conflicts.append(name)
                continue
        if now:
            agreed[name] = now
        else:
            agreed.pop(name, None)
    return conflicts


def receive_file(peer: Connection, root: str, details: str) -> str:
    _, modified, mode = map(int, details.split())
    with tempfile.NamedTemporaryFile(dir=root, prefix=PARTIAL, delete=False) as file:
        for data in iter(peer.recv_bytes, b""):
            file.write(data)
    os.chmod(file.name, mode)
    os.utime(file.name, ns=(modified, modified))
    return file.name
