"""Reads processes and their open files from /proc. A process can exit at any time, so none of this raises."""

from __future__ import annotations

import os
import re
import signal
import stat
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

SHELLS = {"sh", "ash", "bash", "busybox", "dash", "ksh", "zsh"}
STDIN, STDOUT, STDERR = 0, 1, 2
MAX_READ_BYTES = 1 << 20
MAX_LISTINGS = 10
TCP_ESTABLISHED = b"01"
TCP_LISTEN = b"0A"
UNIX_ACCEPTS = b"00010000"


class OpenFile(NamedTuple):
    inode: int
    is_writable: bool


@dataclass(frozen=True)
class Process:
    """Identified by pid and start time, since pids are reused."""

    pid: int
    start_ticks: int
    name: str = field(compare=False)
    parent: int = field(compare=False)
    session: int = field(compare=False)
    # Its CPU time when it was read, with that of its children that had exited.
    cpu_ticks: int = field(compare=False)

    def send(self, number: int) -> None:
        with suppress(ProcessLookupError, PermissionError):
            os.kill(self.pid, number)

    def is_in_background(self) -> bool:
        """POSIX shells make the commands that they start with `&` ignore SIGQUIT."""
        return self._has_signal(b"SigIgn", signal.SIGQUIT)

    def handles_sigterm(self) -> bool:
        return self._has_signal(b"SigCgt", signal.SIGTERM)

    def is_shell(self) -> bool:
        # `name` would be that of its script.
        with suppress(OSError):
            return os.path.basename(os.readlink(f"/proc/{self.pid}/exe")) in SHELLS
        return False

    def program(self) -> str:
        """Its name, or that of the module which it runs with `python -m`."""
        words = _read(self.pid, "cmdline").decode(errors="replace").split("\0")
        return words[2].partition(".")[0] if self.name.startswith("python") and words[1:2] == ["-m"] else self.name

    def io_bytes(self) -> int:
        """What it has read and written, with its children that have exited."""
        return sum(map(int, re.findall(rb"[rw]char: (\d+)", _read(self.pid, "io"))))

    def variables(self) -> list[bytes]:
        """Its assignments. There are none for a moment during `exec`."""
        return _read(self.pid, "environ").split(b"\0")[:-1]

    def script_has_kill(self) -> bool:
        """A shell has its script in its command line, or keeps that file open."""
        scripts = [f"fd/{number}" for number, file in self.open_files(stat.S_IFREG).items() if not file.is_writable]
        return any(b"kill" in _read(self.pid, name) for name in ("cmdline", *scripts))

    def open_files(self, kind: int) -> dict[int, OpenFile]:
        """Those of one type, such as `stat.S_IFIFO`, by file descriptor."""
        found = {}
        with suppress(OSError):
            for name in os.listdir(f"/proc/{self.pid}/fd"):
                path = f"/proc/{self.pid}/fd/{name}"
                with suppress(OSError):
                    target = os.stat(path)
                    if stat.S_IFMT(target.st_mode) == kind:
                        found[int(name)] = OpenFile(target.st_ino, bool(os.lstat(path).st_mode & stat.S_IWUSR))
        return found

    def _has_signal(self, mask: bytes, number: int) -> bool:
        match = re.search(rb"\n%b:\t(\w+)" % mask, _read(self.pid, "status"))
        return match is not None and bool(int(match[1], 16) & (1 << (number - 1)))


def _read(pid: int, name: str) -> bytes:
    with suppress(OSError), open(f"/proc/{pid}/{name}", "rb") as file:
        return file.read(MAX_READ_BYTES)
    return b""


def read_process(pid: int) -> Process | None:
    """Zombies count as gone."""
    head, _, tail = _read(pid, "stat").rpartition(b")")
    fields = tail.split()
    if not fields or fields[0] in (b"Z", b"X"):
        return None
    name = head.partition(b"(")[2].decode(errors="replace")
    cpu_ticks = sum(map(int, fields[11:15]))
    return Process(pid, int(fields[19]), name, parent=int(fields[1]), session=int(fields[3]), cpu_ticks=cpu_ticks)


def all_processes() -> list[Process]:
    """A process that has exited since the listing may have started another one first, so then /proc is listed again."""
    found: dict[int, Process | None] = {}
    for _ in range(MAX_LISTINGS):
        pids = {int(name) for name in os.listdir("/proc") if name.isdigit()}
        new = {pid: read_process(pid) for pid in sorted(pids - found.keys())}
        found.update(new)
        if None not in new.values():
            break
    return [process for process in found.values() if process is not None]


class Sockets(NamedTuple):
    # The inodes of TCP and Unix sockets that accept connections.
    listening: set[int]
    # The local and the remote port of each established TCP connection, by inode.
    connected: dict[int, tuple[bytes, bytes]]


def read_sockets() -> Sockets:
    def rows(table: str, columns: int) -> list[list[bytes]]:
        lines = _read(os.getpid(), f"net/{table}").splitlines()[1:]
        return [row for row in map(bytes.split, lines) if len(row) >= columns]

    tcp = rows("tcp", 10) + rows("tcp6", 10)
    listening = {int(row[9]) for row in tcp if row[3] == TCP_LISTEN}
    listening |= {int(row[6]) for row in rows("unix", 7) if row[3] == UNIX_ACCEPTS}
    connected = {int(row[9]): (row[1][-4:], row[2][-4:]) for row in tcp if row[3] == TCP_ESTABLISHED}
    return Sockets(listening, connected)


def with_descendants(roots: list[Process], among: list[Process]) -> list[Process]:
    children: dict[int, list[Process]] = {}
    for process in among:
        children.setdefault(process.parent, []).append(process)
    found = list(roots)
    for process in found:
        found.extend(children.pop(process.pid, []))
    return list(dict.fromkeys(found))
