"""The processes of a job, which all descend from its supervisor, and what they use."""

from __future__ import annotations

import os
import re
import signal
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import NamedTuple

from confine import DUMPABLE, libc, prctl
from spawner import reap

PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
TICK_MS = 1000 / os.sysconf("SC_CLK_TCK")


class Process(NamedTuple):
    pid: int
    parent: int
    group: int
    ticks: int
    threads: int
    resident_bytes: int


def read(pid: int, name: str) -> bytes:
    try:
        with open(f"/proc/{pid}/{name}", "rb", buffering=0) as file:
            return file.read()
    except OSError:
        return b""


def describe(pid: int) -> Process | None:
    fields = read(pid, "stat").rpartition(b")")[2].split()
    if not fields:
        return None
    ticks = sum(map(int, fields[11:15]))
    return Process(pid, int(fields[1]), int(fields[2]), ticks, int(fields[17]), int(fields[21]) * PAGE_BYTES)


def descendants() -> list[Process]:
    children: dict[int, list[Process]] = {}
    for name in os.listdir("/proc"):
        if name.isdigit() and (process := describe(int(name))):
            children.setdefault(process.parent, []).append(process)
    found = children.pop(os.getpid(), [])
    for process in found:
        found.extend(children.pop(process.pid, []))
    return found


def cpu_ms(processes: list[Process]) -> float:
    times = os.times()
    return sum(each.ticks for each in processes) * TICK_MS + (times.children_user + times.children_system) * 1000


@contextmanager
def reading_as(uid: int | None) -> Iterator[None]:
    """Root in a container lacks CAP_SYS_PTRACE, without which only a process's own user can read its maps."""
    if uid is None:
        yield
        return
    libc.setfsgid(uid)
    libc.setfsuid(uid)
    try:
        yield
    finally:
        libc.setfsuid(os.geteuid())
        libc.setfsgid(os.getegid())
        # A change of the user closes /proc/PID/fd, where the node opens its pipes.
        prctl(DUMPABLE, 1)


def sizes(pid: int, name: str) -> dict[bytes, int]:
    return {key: int(kib) * 1024 for key, kib in re.findall(rb"(\w+):\s+(\d+) kB", read(pid, name))}


def memory_of(pid: int) -> tuple[int, int]:
    """Bytes of anonymous and of shared memory. A page is divided among the processes that have it."""
    shares = sizes(pid, "smaps_rollup")
    if b"Pss_Anon" in shares:
        return shares[b"Pss_Anon"], shares[b"Pss_Shmem"]
    if b"Pss" in shares:
        return shares[b"Pss"], 0
    # A process can hide its maps, but not this.
    status = sizes(pid, "status")
    return status.get(b"RssAnon", status.get(b"VmRSS", 0)), status.get(b"RssShmem", 0)


def shm_bytes(own_folder: str, uid: int | None) -> int:
    """The job's files in /dev/shm, which take memory even if no process maps them."""
    total = 0
    for folder in [own_folder] if uid is None else [own_folder, "/dev/shm"]:
        with suppress(OSError):
            for entry in list(os.scandir(folder)):
                with suppress(OSError):
                    found = entry.stat(follow_symlinks=False)
                    total += found.st_blocks * 512 if uid in (None, found.st_uid) else 0
    return total


def memory(processes: list[Process], file_bytes: int, uid: int | None) -> tuple[int, int | None]:
    """The bytes that the processes take together, and the pid of the largest."""
    with reading_as(uid):
        used = {each.pid: memory_of(each.pid) for each in processes}
    total = sum(own for own, _ in used.values()) + max(file_bytes, sum(shared for _, shared in used.values()))
    return total, max(used, key=lambda pid: sum(used[pid]), default=None)


def kill(pid: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)


def end_all() -> None:
    """Returns once no descendant is left. The node has the deadline for this."""
    pause = 0.001
    while True:
        for process in descendants():
            kill(process.pid)
            # No fork outruns a signal to its group.
            if process.group > 1 and process.group != os.getpgrp():
                kill(-process.group)
        time.sleep(pause)
        pause = min(1, pause * 1.2)
        reap()
        try:
            os.waitpid(-1, os.WNOHANG)
        except ChildProcessError:
            return
