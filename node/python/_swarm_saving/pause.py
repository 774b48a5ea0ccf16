"""Pauses a program whose files never rest. No backup relies on it: each one checks that the files did not change."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import threading
import time
from collections.abc import Iterator

from _swarm_shutdown.processes import Process, all_processes, read_process, with_descendants

MAX_PAUSE_S = 5
_MAX_SHARE = 0.01
_STOP_WITHIN_S = 0.1
_SUPERVISOR = "swarm-sandbox"
# Ray checks the health of its daemons, and a writer cannot stop while it waits for a shared directory.
_KEPT_RUNNING = ("raylet", "gcs_server", "swarm-shared", "bwrap", _SUPERVISOR)
# Resumes the processes when its input ends, also if the saver dies. It is a shell, so that `pkill python` spares it.
_GUARD = 'trap "" TERM; while read -r pid; do pids="$pid $pids"; done; kill -CONT $pids'


class Pauses:
    def __init__(self) -> None:
        self._allowed_at = 0.0

    def is_allowed(self) -> bool:
        return time.monotonic() >= self._allowed_at

    @contextlib.contextmanager
    def pause(self) -> Iterator[None]:
        """Parents stop first and resume last. A shell that saw its command stop would move it to the background."""
        processes = _job_processes()
        parents = {each.parent for each in processes}
        guard = subprocess.Popen(
            ["/bin/sh", "-c", _GUARD],
            stdin=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,
            start_new_session=True,
        )
        assert guard.stdin is not None
        deadline = threading.Timer(MAX_PAUSE_S, guard.stdin.close)
        began = time.monotonic()
        try:
            for process in processes:
                guard.stdin.write(b"%d\n" % process.pid)
                process.send(signal.SIGSTOP)
                if process.pid in parents:
                    _await_stop([process])
            deadline.start()
            _await_stop(processes)
            yield
        finally:
            deadline.cancel()
            guard.stdin.close()
            guard.wait()
            self._allowed_at = began + min(time.monotonic() - began, MAX_PAUSE_S) / _MAX_SHARE


def _job_processes() -> list[Process]:
    """The running processes of this job, parents first. Outside of a sandbox, these are the saver's descendants."""
    everyone = all_processes()
    # Swarm's modules have this path only in a sandbox with its own PID namespace.
    if __file__.startswith("/swarm/") and (init := read_process(1)) and init.name == "bwrap":
        roots = [each for each in everyone if each.parent == 0]
    else:
        root = read_process(os.getpid())
        while root and (parent := read_process(root.parent)) and parent.name == _SUPERVISOR:
            root = parent
        roots = [root] if root else []
    others = [each for each in with_descendants(roots, everyone) if each.pid != os.getpid()]
    return [each for each in others if each.name not in _KEPT_RUNNING and not _is_stopped(each)]


def _await_stop(processes: list[Process]) -> None:
    until = time.monotonic() + _STOP_WITHIN_S
    for process in processes:
        while not _is_stopped(process) and time.monotonic() < until:
            time.sleep(0.0002)


def _is_stopped(process: Process) -> bool:
    with contextlib.suppress(OSError), open(f"/proc/{process.pid}/stat", "rb") as file:
        return file.read().rpartition(b") ")[2][:1] in b"TtZX"
    return True
