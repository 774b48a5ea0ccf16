"""One start of a map's program: its processes, and what they print."""

from __future__ import annotations

import contextlib
import os
import select
import signal
import stat
import subprocess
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
        self._is_closed = threading.Event()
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
        self._is_closed.set()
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

    def close(self, seconds: float) -> bool:
        """Gives its background processes this long to finish, as for `tee >(gzip)`. Returns whether they did."""
        has_finished = self._is_closed.wait(seconds)
        self.kill()
        self._read()
        with self._lock:
            self._pipes = []
        return has_finished

    def open_files(self) -> dict[str, bool]:
        """The files that its processes have open for writing, and whether for nothing else."""
        found: dict[str, bool] = {}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            # Processes end, and files are closed, at any moment.
            with contextlib.suppress(OSError):
                if os.getsid(int(pid)) != self._process.pid:
                    continue
                for entry in list(os.scandir(f"/proc/{pid}/fd")):
                    with contextlib.suppress(OSError):
                        mode = entry.stat(follow_symlinks=False).st_mode
                        if mode & stat.S_IWUSR:
                            found[os.readlink(entry.path)] = not mode & stat.S_IRUSR
        return found
