"""Finds out whether a process waits for data from a pipe. The kernel does not tell the pipe's writer.

As a program, it answers each line of its input, which is an inode followed by pids, with `true` or `false`.
"""

from __future__ import annotations

import os
import re
import select
import struct
import sys
from collections.abc import Iterable
from contextlib import suppress

# The numbers of read, readv, preadv2, splice and tee; of poll and ppoll; and of select and pselect6.
READS, POLLS, SELECTS = {
    "x86_64": ({0, 19, 327, 275, 276}, {7, 271}, {23, 270}),
    "aarch64": ({63, 65, 286, 76, 77}, {73}, {72}),
}.get(os.uname().machine, ({0}, {0}, {0}))
POLL_ENTRY = struct.Struct("ihh")
# The job decides how much there is to read.
MAX_DESCRIPTORS = 4096
MAX_EPOLL_BYTES = 1 << 20


def is_awaited(inode: int, pids: Iterable[int]) -> bool:
    for pid in pids:
        with suppress(OSError):
            if _awaits(f"/proc/{pid}", inode):
                return True
    return False


def _awaits(process: str, inode: int) -> bool:
    targets = _targets(process)
    ends = {number for number, target in targets.items() if target == f"pipe:[{inode}]"}
    if not ends:
        return False
    if any(target == "anon_inode:[eventpoll]" and _watches(process, each, ends) for each, target in targets.items()):
        return True
    for name in os.listdir(f"{process}/task"):
        thread = f"{process}/task/{name}"
        try:
            with open(f"{thread}/syscall") as file:
                call = file.read().split()
        except OSError:
            # If the thread is still there, this kernel hides its calls. It must not wait forever.
            with suppress(OSError):
                if f"pipe:[{inode}]" in _targets(thread).values():
                    return True
            continue
        with suppress(OSError, ValueError, OverflowError, struct.error):
            if _is_waiting_call(thread, call, ends):
                return True
    return False


def _targets(process: str) -> dict[int, str]:
    targets = {}
    for name in os.listdir(f"{process}/fd")[:MAX_DESCRIPTORS]:
        with suppress(OSError):
            targets[int(name)] = os.readlink(f"{process}/fd/{name}")
    return targets


def _watches(process: str, epoll: int, ends: set[int]) -> bool:
    with open(f"{process}/fdinfo/{epoll}") as file:
        entries = re.findall(r"^tfd: +(\d+) events: +(\w+)", file.read(MAX_EPOLL_BYTES), re.MULTILINE)
    return any(int(number) in ends and int(events, 16) & select.EPOLLIN for number, events in entries)


def _is_waiting_call(thread: str, call: list[str], ends: set[int]) -> bool:
    """Raises ValueError for a thread that is running."""
    number, first, second = (int(word, 0) for word in call[:3])
    if number in READS:
        return first in ends
    if number in POLLS:
        entries = POLL_ENTRY.iter_unpack(_memory(thread, first, min(second, MAX_DESCRIPTORS) * POLL_ENTRY.size))
        return any(descriptor in ends and events & select.POLLIN for descriptor, events, _ in entries)
    if number in SELECTS and second != 0:
        return any(end < first and _memory(thread, second + end // 8, 1)[0] >> end % 8 & 1 for end in ends)
    return False


def _memory(thread: str, address: int, size: int) -> bytes:
    with open(f"{thread}/mem", "rb", buffering=0) as file:
        return os.pread(file.fileno(), size, address).ljust(size, b"\0")


if __name__ == "__main__":
    for line in sys.stdin:
        pipe, *processes = map(int, line.split())
        print("true" if is_awaited(pipe, processes) else "false", flush=True)
