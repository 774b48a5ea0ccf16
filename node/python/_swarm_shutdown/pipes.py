"""The pipes between the processes of a program that shuts down."""

from __future__ import annotations

import os
import stat
import sys
import time
from contextlib import suppress

from .processes import STDERR, STDIN, STDOUT, OpenFile, Process

# The time in which `tee` or `gzip` writes the rest of its input and exits.
FLUSH_S = 2
MAX_PIPE_BYTES = 1 << 20


class Pipes:
    def __init__(self) -> None:
        self._ends: dict[Process, dict[int, OpenFile]] = {}
        # When each process was last seen to have each pipe open for writing.
        self._writers: dict[int, dict[Process, float]] = {}
        # This process's own descriptors for pipes, by inode.
        self._held: dict[int, int] = {}

    def update(self, processes: list[Process]) -> None:
        self._ends = {process: process.open_files(stat.S_IFIFO) for process in processes}
        with_reader = set()
        for process, ends in self._ends.items():
            for end in ends.values():
                if end.is_writable:
                    self._writers.setdefault(end.inode, {})[process] = time.monotonic()
                else:
                    with_reader.add(end.inode)
        self._hold_outputs(with_reader)
        for inode in self._held.keys() - with_reader:
            self._copy_to_log(self._held[inode])

    def awaits_input(self, reader: Process, own_tree: list[Process]) -> bool:
        """Whether a process outside its own tree writes to its stdin, or did so until just now."""
        stdin = self._ends.get(reader, {}).get(STDIN)
        writers = {} if stdin is None else self._writers.get(stdin.inode, {})
        return any(time.monotonic() - seen < FLUSH_S for writer, seen in writers.items() if writer not in own_tree)

    def close(self) -> None:
        for descriptor in self._held.values():
            os.close(descriptor)

    def _hold_outputs(self, with_reader: set[int]) -> None:
        """If a parent that captures the output exits, the first `print` of a handler would fail with EPIPE."""
        for process, ends in self._ends.items():
            for number in ends.keys() & {STDOUT, STDERR}:
                inode = ends[number].inode
                if inode in with_reader and inode not in self._held and process.handles_sigterm():
                    with suppress(OSError):
                        self._held[inode] = os.open(f"/proc/{process.pid}/fd/{number}", os.O_RDONLY | os.O_NONBLOCK)

    def _copy_to_log(self, descriptor: int) -> None:
        with suppress(OSError):
            data = os.read(descriptor, MAX_PIPE_BYTES)
            # Binary output, such as ffmpeg's frames, is no log.
            if data and b"\0" not in data:
                sys.stdout.buffer.write(data)
                sys.stdout.buffer.flush()
