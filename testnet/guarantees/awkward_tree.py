"""`make SALT [PART ...]` writes `tree/` without these parts. `list PATH` prints a line for each entry.

Without arguments, it keeps a job running.
"""

from __future__ import annotations

import hashlib
import json
import os
import random
import sys
import time
from pathlib import Path

NAMES = [
    "model.partial",
    "model",
    "model.tmp",
    "Model",
    ".hidden",
    "-rf",
    " spaces and a dot .",
    "'\"$(id)`;&|<>",
    "*?[a]{b,c}!#%20+=~:",
    "caf\u00e9",
    "cafe\u0301",
    "\u6570\u636e \U0001f41d",
    "__proto__",
    "n" * 255,
    "/".join(["d" * 100] * 5),
]


def write(path: str, content: bytes | None = None, mode: int = 0o644) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    # Without the salt, a provider's cache would supply the files of another transfer, with their times.
    Path(path).write_bytes(os.fsencode(sys.argv[2] + path) if content is None else content)
    os.chmod(path, mode)
    os.utime(path, (1_000_000_000, 1_000_000_000))


def make(without: list[str]) -> None:
    for name in NAMES:
        write(f"tree/plain/{name}")
    write("tree/plain/empty", b"")
    write("tree/plain/random", random.Random(1).randbytes(100_000))
    write("tree/plain/sparse")
    os.truncate("tree/plain/sparse", 1 << 20)
    write("tree/plain/script", mode=0o755)
    write("tree/plain/private", mode=0o600)
    write("tree/plain/first")
    os.link("tree/plain/first", "tree/plain/second")
    write("tree/plain/folder/file")
    os.utime("tree/plain/folder", (1_000_000_001, 1_000_000_001))
    os.symlink("plain/model", "tree/file-link")
    os.symlink("plain/folder", "tree/folder-link")
    os.mkdir("tree/empty")
    if "backslash" not in without:
        write("tree/plain/back\\slash")
    if "newline" not in without:
        write("tree/newline\n.txt")
    if "latin1" not in without:
        write(os.fsdecode(b"tree/latin1\xf1.txt"))


def show(path: Path) -> None:
    info = path.lstat()
    if path.is_symlink():
        content = f"-> {os.readlink(path)}"
    elif path.is_dir():
        content = "directory"
        for child in path.iterdir():
            show(child)
    else:
        content = hashlib.sha256(path.read_bytes()).hexdigest()
    # A map deletes each input, and the next one may get its inode.
    inode = str(info.st_ino if info.st_nlink > 1 else path)
    entry = {"content": content, "mode": info.st_mode & 0o777, "time": int(info.st_mtime), "inode": inode}
    print("entry", json.dumps([str(path).rpartition("tree/")[2], entry]))


if len(sys.argv) == 1:
    print("waiting", flush=True)
    time.sleep(600)
elif sys.argv[1] == "make":
    make(sys.argv[3:])
else:
    show(Path(sys.argv[2]))
