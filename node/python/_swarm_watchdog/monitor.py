"""Sends heartbeats for a process while /proc shows no sign of a hang. Exits with its parent.

    python monitor.py program|server|thread PID PARENT LIMIT_SECONDS INTERVAL_SECONDS
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import sys
import time
import urllib.parse
from pathlib import Path
from typing import NamedTuple

# Of one core. Background threads, such as Gloo's, keep polling in a deadlock.
MIN_CPU_SHARE = 0.05
PARENT_POLL_S = 0.2
REQUEST_TIMEOUT_S = 10
TCP_ESTABLISHED = "01"


class Stat(NamedTuple):
    state: str
    parent: int
    cpu_s: float


class Sample(NamedTuple):
    time_s: float
    main_thread: Stat
    # These two include the descendants.
    cpu_s: float
    is_stopped: bool


def read_stat(directory: str) -> Stat:
    fields = Path(directory, "stat").read_bytes().rpartition(b")")[2].decode().split()
    return Stat(fields[0], int(fields[1]), sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK"))


def take_sample(pid: int) -> Sample:
    stats = {pid: read_stat(f"/proc/{pid}")}
    for name in filter(str.isdecimal, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            stats[int(name)] = read_stat(f"/proc/{name}")
    tree = [pid]
    for parent in tree:
        tree += [child for child, stat in stats.items() if stat.parent == parent and child != os.getpid()]
    return Sample(
        time_s=time.monotonic(),
        main_thread=read_stat(f"/proc/{pid}/task/{pid}"),
        cpu_s=sum(stats[each].cpu_s for each in tree),
        is_stopped=any(stats[each].state in "Tt" for each in tree),
    )


def has_computed(before: Sample, now: Sample) -> bool:
    # Any activity of the main thread counts: it gets little CPU time on an overloaded machine, or from a slow disk.
    if now.main_thread.state == "R" or now.main_thread.cpu_s > before.main_thread.cpu_s:
        return True
    return now.cpu_s - before.cpu_s > MIN_CPU_SHARE * (now.time_s - before.time_s)


def has_unread_request(pid: int) -> bool:
    try:
        files = {os.readlink(path) for path in Path(f"/proc/{pid}/fd").iterdir()}
        rows = Path(f"/proc/{pid}/net/tcp").read_text().splitlines()[1:]
    except OSError:
        return False
    for row in rows:
        _, _, _, state, queues, _, _, _, _, inode, *_ = row.split()
        unread_bytes = int(queues.partition(":")[2], 16)
        if state == TCP_ESTABLISHED and unread_bytes > 0 and f"socket:[{inode}]" in files:
            return True
    return False


def has_reported_wait() -> bool:
    try:
        return bool(os.read(sys.stdin.fileno(), 4096))
    except BlockingIOError:
        return False


def has_work(kind: str, pid: int) -> bool:
    if kind == "thread":
        return not has_reported_wait()
    return kind == "server" and has_unread_request(pid)


def send_heartbeat(limit_s: int) -> None:
    address = urllib.parse.urlsplit(os.environ["SWARM_API"]).netloc
    connection = http.client.HTTPConnection(address, timeout=REQUEST_TIMEOUT_S)
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        connection.request("POST", "/watchdog", json.dumps({"monitor": os.getpid(), "limitSeconds": limit_s}))
        connection.getresponse()


def main(kind: str, pid: int, parent: int, limit_s: int, interval_s: float) -> None:
    os.set_blocking(sys.stdin.fileno(), False)
    before = take_sample(pid)
    send_heartbeat(limit_s)
    while os.getppid() == parent and before.main_thread.state != "Z":
        time.sleep(PARENT_POLL_S)
        if time.monotonic() - before.time_s < interval_s:
            continue
        now = take_sample(pid)
        is_blocked = has_work(kind, pid) and not has_computed(before, now)
        if not now.is_stopped and not is_blocked:
            send_heartbeat(limit_s)
        before = now


if __name__ == "__main__":
    # The watched process may exit at any time.
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]), float(sys.argv[5]))
