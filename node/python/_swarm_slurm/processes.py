"""A script or task, with all processes that it starts."""

from __future__ import annotations

import os
import select
import signal
import subprocess
from collections.abc import Callable
from contextlib import suppress
from threading import Timer
from time import monotonic

from .allocation import exit_code

KILL_AFTER_S = 30
DRAIN_S = 2


def send_signal(process: subprocess.Popen[bytes], number: int) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, number)


def later(seconds: float, action: Callable[[], None]) -> None:
    timer = Timer(seconds, action)
    timer.daemon = True
    timer.start()


def stop(process: subprocess.Popen[bytes]) -> None:
    def kill() -> None:
        if process.poll() is None:
            send_signal(process, signal.SIGKILL)

    if process.poll() is None:
        send_signal(process, signal.SIGTERM)
        later(KILL_AFTER_S, kill)


def follow(process: subprocess.Popen[bytes], write: Callable[[int, bytes], None]) -> int:
    """Passes on stdout (1) and stderr (2) in whole lines. As in Slurm, background processes end with their parent."""
    assert process.stdout and process.stderr
    streams = {process.stdout.fileno(): 1, process.stderr.fileno(): 2}
    pending = {1: b"", 2: b""}
    deadline = None
    while streams:
        if deadline is None and process.poll() is not None:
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
    send_signal(process, signal.SIGKILL)
    return code
