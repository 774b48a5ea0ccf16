"""One start of a map's program: its processes, and what they print."""

from __future__ import annotations

import contextlib
import importlib.util
import json
import os
import select
import signal
import stat
import subprocess
import sys
import threading
from typing import BinaryIO, Callable

MAX_LOG = 64 << 10
# At least the capacity of a pipe, so that one read empties it.
PIPE_BYTES = 1 << 20


def _echo(data: bytes) -> None:
    """Writes to the worker's own standard error, which `swarm job logs` shows."""
    with contextlib.suppress(OSError):
        while data:
            data = data[os.write(2, data) :]


def _pids() -> set[int]:
    return {int(name) for name in os.listdir("/proc") if name.isdigit()}


class Program:
    """It prints into pipes, not files: `> /dev/stdout` would truncate a file, and a loop outlives the files of a piece."""

    def __init__(
        self,
        command: list[str],
        env: dict[str, str],
        stdin: BinaryIO,
        output: str,
        on_exit: Callable[[], None],
    ) -> None:
        """`output` is the file for its standard output. Raises OSError if it cannot be started."""
        # Also processes that leave its session inherit this variable, which differs for each start.
        self._mark = f"SWARM_PIECES={env.get('SWARM_PIECES')}"
        self._earlier_pids = _pids()
        self._process = subprocess.Popen(
            command, env=env, stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True
        )
        assert self._process.stdout is not None and self._process.stderr is not None
        self._stdout = self._process.stdout.fileno()
        self.stdout_inode = os.fstat(self._stdout).st_ino
        self._pipes = [self._stdout, self._process.stderr.fileno()]
        for pipe in self._pipes:
            os.set_blocking(pipe, False)
        self._output = output
        self._log = b""
        self._lock = threading.Lock()
        # Whether it asks for pieces itself. Its standard output is then part of the log, and no result.
        self.loops = False
        self.has_printed = False
        self.write_error: OSError | None = None
        self.status: int | None = None
        threading.Thread(target=self._pump, daemon=True).start()
        threading.Thread(target=self._watch, args=(on_exit,), daemon=True).start()

    def _watch(self, on_exit: Callable[[], None]) -> None:
        code = self._process.wait()
        self.status = code if code >= 0 else 128 - code
        on_exit()

    def _pump(self) -> None:
        while self._pipes:
            select.select(list(self._pipes), [], [], 1)
            self._read()
        for pipe in (self._process.stdout, self._process.stderr):
            assert pipe is not None
            pipe.close()

    def _read(self) -> None:
        with self._lock:
            for pipe in list(self._pipes):
                try:
                    data = os.read(pipe, PIPE_BYTES)
                except BlockingIOError:
                    continue
                if not data:
                    self._pipes.remove(pipe)
                elif pipe == self._stdout and not self.loops:
                    self._save(data)
                else:
                    self.has_printed = self.has_printed or pipe == self._stdout
                    self._add_to_log(data)

    def _save(self, data: bytes) -> None:
        try:
            with open(self._output, "ab") as file:
                file.write(data)
        except OSError as error:
            self.write_error = error

    def _add_to_log(self, data: bytes) -> None:
        self._log = (self._log + data)[-MAX_LOG:]
        _echo(data)

    def begin_loop(self) -> None:
        """Moves what it has printed so far to the log."""
        self._read()
        with self._lock, contextlib.suppress(FileNotFoundError):
            self.loops = True
            with open(self._output, "rb") as file:
                file.seek(max(0, os.path.getsize(self._output) - MAX_LOG))
                self._add_to_log(file.read())
            os.remove(self._output)

    def take_log(self) -> str:
        """The end of the log since the last call."""
        self._read()
        with self._lock:
            log, self._log = self._log, b""
        return log.decode(errors="replace")

    def kill(self) -> None:
        """Ends the program with all that it has started."""
        with contextlib.suppress(OSError):
            os.killpg(self._process.pid, signal.SIGKILL)

    def await_background(self) -> bool:
        """Waits for what it has left running, as a job does. False if a process was stopped that may have had work left."""
        session, has_marked = [], False
        for pid in _pids() - self._earlier_pids:
            with contextlib.suppress(OSError):
                if os.getsid(pid) == self._process.pid:
                    session.append(pid)
                with open(f"/proc/{pid}/environ", "rb") as file:
                    has_marked = has_marked or self._mark.encode() in file.read().split(b"\0")
        # Most pieces leave nothing, and the helper would delay each.
        if not session and not has_marked:
            return True
        spec = importlib.util.find_spec("_swarm_shutdown.main")
        assert spec is not None and spec.origin is not None
        command = [sys.executable, "-I", "-S", "-B", spec.origin, json.dumps({"session": session, "mark": self._mark})]
        # The end of its input would be its deadline.
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=2) as helper:
            return helper.wait() == 0

    def close(self) -> None:
        self.kill()
        self._read()
        with self._lock:
            self._pipes = []

    def open_files(self) -> dict[str, bool]:
        """The files that its processes have open for writing, and whether for nothing else."""
        found: dict[str, bool] = {}
        for pid in _pids():
            # Processes end, and files are closed, at any moment.
            with contextlib.suppress(OSError):
                if os.getsid(pid) != self._process.pid:
                    continue
                for entry in list(os.scandir(f"/proc/{pid}/fd")):
                    with contextlib.suppress(OSError):
                        mode = entry.stat(follow_symlinks=False).st_mode
                        if mode & stat.S_IWUSR:
                            found[os.readlink(entry.path)] = not mode & stat.S_IRUSR
        return found
