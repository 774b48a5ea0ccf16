"""The writable files and the processes of a sandbox."""

from __future__ import annotations

import contextlib
import glob
import os
import re
import stat
from collections.abc import Iterable

from _swarm_files import image, volumes
from _swarm_root import ROOT, WORK

# Ray and Swarm write these meanwhile.
OWN = frozenset(f"{ROOT}/ray/{name}" for name in ("t", "token", ".ray-is-up", ".needs-helpers", "dashboard-wanted"))
VENV_LAYER = f"{ROOT}/env-changes"

# Mode, size, mtime, ctime and inode. A directory has only its mode.
Mark = tuple[int, ...]


def scan(second_mounts: Iterable[str] = ()) -> dict[str, Mark]:
    """Looks at every writable mount, so it needs no overlay and misses no place."""
    mounts = {**_mounts(), **dict.fromkeys([*volumes.mount_points(), *(set(second_mounts) - {WORK})], False)}
    # The image has the sandbox's mounts a second time.
    ignored = ("/proc/", "/sys/", "/dev/", "/etc/", f"{image.ROOT}/")
    folders = [
        path
        for path, is_writable in mounts.items()
        if is_writable and path not in ("/proc", "/sys", "/dev") and (path in ("/dev/shm", WORK) or not path.startswith(ignored))
    ]
    marks: dict[str, Mark] = {}
    while folders:
        with contextlib.suppress(FileNotFoundError, NotADirectoryError, PermissionError):
            for entry in list(os.scandir(folders.pop())):
                if entry.path in mounts or entry.path in OWN:
                    continue
                with contextlib.suppress(FileNotFoundError):
                    marks[entry.path] = mark_of(entry.stat(follow_symlinks=False))
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
    return marks


def changed(before: dict[str, Mark], after: dict[str, Mark]) -> dict[str, Mark]:
    venv, has_layer = os.path.realpath(f"{ROOT}/env") + "/", os.path.ismount(VENV_LAYER)

    def is_hosts(path: str) -> bool:
        """A hard link on the host, as backups make them, changes the ctime of a shared file."""
        is_alike = has_layer and path.startswith(venv) and before.get(path, ())[:3] == after[path][:3]
        return is_alike and before[path][4] == after[path][4] and not os.path.lexists(f"{VENV_LAYER}/{path[len(venv) :]}")

    return {path: mark for path, mark in after.items() if before.get(path) != mark and not is_hosts(path)}


def mark_of(info: os.stat_result) -> Mark:
    if stat.S_ISDIR(info.st_mode):
        return (info.st_mode,)
    return (info.st_mode, info.st_size, info.st_mtime_ns, info.st_ctime_ns, info.st_ino)


def _mounts() -> dict[str, bool]:
    if ROOT:
        # The mounts are the host's. No snapshot is made here, so only what could become a result matters.
        return {f"{ROOT}/{name}": True for name in ("work", "ray", "tmp")}
    with open("/proc/self/mountinfo", errors="surrogateescape") as file:
        rows = [line.split(" ") for line in file]
    return {re.sub(r"\\(\d{3})", lambda code: chr(int(code[1], 8)), row[4]): row[5].startswith("rw") for row in rows}


def orphans() -> set[str]:
    """The processes that have outlived their parent."""
    found = set()
    for path in glob.glob("/proc/[0-9]*/stat"):
        with contextlib.suppress(OSError, ValueError), open(path, "rb") as file:
            state, parent, *_ = file.read().rpartition(b")")[2].split()
            if parent == b"1" and state != b"Z":
                found.add(path)
    return found


def ray_drivers() -> set[str]:
    return set(glob.glob(f"{ROOT}/ray/t/session_latest/logs/python-core-driver-*"))
