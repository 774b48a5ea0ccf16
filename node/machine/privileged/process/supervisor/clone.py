"""Shows the node's files at a place that a job can reach: as hard links, or as copies on another file system."""

from __future__ import annotations

import glob
import os
import shutil
import stat


def clone(source: str, target: str, skipped: tuple[str, ...] = ()) -> None:
    """Adds what the target lacks. Follows no links, and keeps modes, like a bind mount."""
    pending = [(source, target)]
    while pending:
        source, target = pending.pop()
        mode = os.lstat(source).st_mode
        if stat.S_ISDIR(mode):
            os.makedirs(target, stat.S_IMODE(mode) | 0o700, exist_ok=True)
            pending += [(f"{source}/{name}", f"{target}/{name}") for name in os.listdir(source) if name not in skipped]
        elif stat.S_ISREG(mode) or stat.S_ISLNK(mode):
            try:
                os.link(source, target, follow_symlinks=False)
            except OSError:
                if not os.path.lexists(target):
                    shutil.copy2(source, target, follow_symlinks=False)


def replace(path: str, old: str, new: str) -> None:
    """Writes a new file, since the present one may be a hard link to the owner's."""
    if os.path.islink(path):
        return
    with open(path, "rb") as file:
        text = file.read()
    if os.fsencode(old) in text:
        mode = os.stat(path).st_mode & 0o755
        os.unlink(path)
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as copy:
            copy.write(text.replace(os.fsencode(old), os.fsencode(new)))


def clone_python(source: str, target: str, *parts: str) -> None:
    """Clones an installation of Python, without the owner's own packages."""
    for part in parts:
        os.makedirs(os.path.dirname(f"{target}/{part}"), exist_ok=True)
        clone(f"{source}/{part}", f"{target}/{part}", ("site-packages", "node_modules", "test"))
    for path in glob.glob(f"{target}/bin/python*-config") + glob.glob(f"{target}/lib/python*/_sysconfigdata*.py"):
        replace(path, source, target)
    # pyenv's Python finds libpython by an absolute path, and would fail or load the system's. No byte may move.
    old, new = f"\0{source}/lib", "\0$ORIGIN/../lib\0"
    if len(new) <= len(old) and old.isascii():
        for path in glob.glob(f"{target}/bin/python*"):
            replace(path, old, new + old[len(new) :])


def clone_venv(source: str, target: str, base: str, new_base: str) -> None:
    clone(source, target)
    python = os.path.realpath(f"{source}/bin/python").replace(base, new_base, 1)
    with open(f"{source}/pyvenv.cfg") as file:
        home = next(line for line in file if line.startswith("home"))
    replace(f"{target}/pyvenv.cfg", home, f"home = {os.path.dirname(python)}\n")
    for path in glob.glob(f"{target}/bin/python*"):
        if os.path.islink(path):
            os.unlink(path)
            os.symlink(python, path)
        elif path.endswith("-config"):
            replace(path, base, new_base)
