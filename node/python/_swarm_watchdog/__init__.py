"""Detects a hung member of a split model, for which the other members would wait forever.

Each function starts a monitor process, which sends heartbeats to the node while the watched process computes or has a
reason to wait. The node kills the program once they stop (`files/job-api/watchdog.ts`).
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
import threading
import time
import traceback
from pathlib import Path
from typing import Callable

# Below the two minutes after which a service replaces a silent replica without knowing the cause.
DEFAULT_LIMIT_S = 90
HEARTBEATS_PER_LIMIT = 10


def watch_program() -> None:
    """This process hangs if it or a descendant stays stopped. The watch continues after `exec`."""
    _start_monitor("program", os.getpid())


def watch_server(pid: int) -> None:
    """A server that handles one request at a time also hangs if it leaves a request unread and does not compute."""
    _start_monitor("server", pid)


def watch_thread(may_wait: Callable[[list[str]], bool]) -> None:
    """The calling thread also hangs if the process does not compute, unless `may_wait` accepts the thread's stack.

    The stack is a list of `MODULE.FUNCTION`.
    """
    monitor = _start_monitor("thread", os.getpid())
    if monitor is None or monitor.stdin is None:
        return
    pipe = monitor.stdin
    thread = threading.get_ident()

    def report_waits() -> None:
        with contextlib.suppress(BrokenPipeError):
            while True:
                if may_wait(_stack_of(thread)):
                    pipe.write(b".")
                time.sleep(_limit_s() / HEARTBEATS_PER_LIMIT)

    threading.Thread(target=report_waits, name="swarm-watchdog", daemon=True).start()


def _stack_of(thread: int) -> list[str]:
    frames = traceback.walk_stack(sys._current_frames()[thread])
    return [f"{frame.f_globals.get('__name__')}.{frame.f_code.co_name}" for frame, _ in frames]


def _limit_s() -> int:
    text = os.environ.get("SWARM_HANG_SECONDS", str(DEFAULT_LIMIT_S))
    if not text.isdecimal():
        sys.exit(f"SWARM_HANG_SECONDS is {text!r}: use a whole number of seconds, or 0 to turn hang detection off")
    return int(text)


def _start_monitor(kind: str, pid: int) -> subprocess.Popen[bytes] | None:
    limit_s = _limit_s()
    if limit_s == 0 or "SWARM_API" not in os.environ:
        return None
    # A thread would be silent whenever a long computation holds the GIL.
    command = [sys.executable, "-I", "-S", str(Path(__file__).with_name("monitor.py"))]
    command += [kind, str(pid), str(os.getpid()), str(limit_s), str(limit_s / HEARTBEATS_PER_LIMIT)]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0)
