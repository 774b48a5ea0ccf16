"""A script or task, with all processes that it starts."""

from __future__ import annotations

import os
import select
import signal
import subprocess
from collections.abc import Callable
from contextlib import suppress
from threading import Event, Thread, Timer
from time import monotonic

from _swarm_shutdown.processes import Process, all_processes
from _swarm_shutdown.shutdown import Shutdown

from .allocation import exit_code

KILL_AFTER_S = 30
DRAIN_S = 2
PR_SET_CHILD_SUBREAPER = 36

# Each event is set when no process of that script or task is left.
_shutdowns: dict[subprocess.Popen[bytes], Event] = {}
_completed: list[Shutdown] = []


def send_signal(process: subprocess.Popen[bytes], number: int) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, number)


def later(seconds: float, action: Callable[[], None]) -> None:
    timer = Timer(seconds, action)
    timer.daemon = True
    timer.start()


def stop(process: subprocess.Popen[bytes], kill_after_s: float | None = KILL_AFTER_S) -> None:
    """Begins its graceful shutdown, once. Without a time, the end of the job's grace period kills it."""
    if process.poll() is not None:
        return
    deadline = Event()
    finished = Event()
    if _shutdowns.setdefault(process, finished) is not finished:
        return

    def shut_down() -> None:
        try:
            session = [each for each in all_processes() if each.session == process.pid]
            first = [process.pid, *blocking_commands(process.pid, session)]
            shutdown = Shutdown(first, [each.pid for each in session])
            shutdown.run(deadline)
            _completed.append(shutdown)
        finally:
            finished.set()

    Thread(target=shut_down, daemon=True).start()
    if kill_after_s is not None:
        later(kill_after_s, deadline.set)


def blocking_commands(script: int, session: list[Process]) -> list[int]:
    """A shell runs its trap only after its foreground command. Batch scripts rely on Slurm to signal that too."""
    if not any(each.pid == script and each.is_shell() and each.handles_sigterm() for each in session):
        return []
    return [each.pid for each in session if each.parent == script and not each.is_in_background()]


def adopt_orphans() -> None:
    """Swarm signals the orphans of a job that it stops, so they would get SIGTERM a second time."""
    import ctypes  # Slow, and not needed before.

    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def stopped_exit_code() -> int:
    """Swarm keeps the last files of a killed program from the job's next attempt."""
    has_saved = any(each.has_handler for each in _completed) and not any(each.has_cut_write for each in _completed)
    return 128 + (signal.SIGTERM if has_saved else signal.SIGKILL)


def is_shutting_down(process: subprocess.Popen[bytes]) -> bool:
    return process in _shutdowns and not _shutdowns[process].is_set()


def follow(process: subprocess.Popen[bytes], write: Callable[[int, bytes], None]) -> int:
    """Passes on stdout (1) and stderr (2) in whole lines. As in Slurm, background processes end with their parent."""
    assert process.stdout and process.stderr
    streams = {process.stdout.fileno(): 1, process.stderr.fileno(): 2}
    pending = {1: b"", 2: b""}
    deadline = None
    while streams:
        if deadline is None and process.poll() is not None and not is_shutting_down(process):
            deadline = monotonic() + DRAIN_S
        # One more read empties the pipes, however long the last write took.
        is_last = deadline is not None and monotonic() > deadline
        for pipe in select.select(list(streams), [], [], 0.2)[0]:
            stream, data = streams[pipe], os.read(pipe, 1 << 20)
            if not data:
                del streams[pipe]
            data = pending[stream] + data
            end = len(data) if len(data) > 1 << 20 else max(data.rfind(b"\n"), data.rfind(b"\r")) + 1
            pending[stream] = data[end:]
            write(stream, data[:end])
        if is_last:
            break
    for stream, data in pending.items():
        write(stream, data)
    code = exit_code(process.wait())
    if process in _shutdowns:
        _shutdowns[process].wait()
    send_signal(process, signal.SIGKILL)
    return code
