"""Measures a sandbox from outside, in the same way as the process sandbox measures its jobs.

Its argument is the pid of the sandbox's first process. It answers each line of its input with a JSON list: CPU time in ms,
memory in bytes, and the pid of the largest process. It ends with its input or with the sandbox.
"""

from __future__ import annotations

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process/supervisor"))

import tree

IN_MEMORY = ("root/tmp", "root/var/tmp", "root/dev/shm")


def pid_namespace(pid: str) -> str | None:
    try:
        return os.readlink(f"/proc/{pid}/ns/pid")
    except OSError:
        return None


def main(init: str) -> None:
    # Unlike the pid, the open folder never stands for another process.
    os.chdir(f"/proc/{init}")
    for _ in sys.stdin:
        namespace = os.readlink("ns/pid")
        pids = [int(name) for name in os.listdir("/proc") if name.isdigit() and pid_namespace(name) == namespace]
        processes = list(filter(None, map(tree.describe, pids)))
        in_memory = [os.statvfs(path) for path in IN_MEMORY if os.path.isdir(path) and not os.path.islink(path)]
        file_bytes = sum((each.f_blocks - each.f_bfree) * each.f_frsize for each in in_memory)
        cpu_ms = sum(each.ticks for each in processes) * tree.TICK_MS
        print(json.dumps([cpu_ms, *tree.memory(processes, file_bytes, None)]), flush=True)


main(sys.argv[1])
