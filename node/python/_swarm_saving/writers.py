"""Finds the files that are open for writing."""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import os
import re
import signal
import stat
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field

from _swarm_files import image
from _swarm_saving.closes import file_system_of
from _swarm_saving.places import Mark, Places

_SQLITE_HEADER = b"SQLite format 3\0"
_AT_FDCWD, _STATX_BTIME, _STATX_BYTES, _BTIME_OFFSET = -100, 0x800, 256, 80
_SHARED_MAPPING = re.compile(rb" rw.s \S+ \S+ \S+ +(/.*)")
_TAIL_BYTES = 4096
# NFS, CIFS and SMB2, as `statfs` names them.
_NETWORK_FILE_SYSTEMS = (0x6969, 0xFF534D42, 0xFE534D42)
_LIBC = ctypes.CDLL(None)

# The kernel sends this when a writer waits for a lease, and by default it ends the process.
signal.signal(signal.SIGIO, signal.SIG_IGN)


@dataclass
class Writer:
    """How a file is open."""

    pids: set[str] = field(default_factory=set)
    flags: int = 0
    # Writes to mapped memory leave a file's times as they are.
    is_mapped: bool = False
    # SQLite recovers from a crash at any moment.
    is_database: bool = False
    # Whether it takes a program's error messages, or is empty and only there to be locked.
    is_no_data: bool = False

    @property
    def is_always_whole(self) -> bool:
        return self.is_database or self.is_no_data

    @property
    def only_grows(self) -> bool:
        return not self.is_mapped and (self.is_no_data or bool(self.flags & os.O_APPEND))

    @property
    def is_stream(self) -> bool:
        return self.is_always_whole or self.is_mapped or bool(self.flags & os.O_APPEND)


def find_writers(places: Places, active: dict[str, Mark]) -> dict[str, Writer]:
    """`active` has the files that have changed since the last backup, or were open in it."""
    writers: dict[str, Writer] = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            # That process has the shared files open for the programs of all members, and outlives them.
            is_program = _read(f"/proc/{pid}/comm").strip() != b"swarm-shared"
            for path, flags, is_no_data in _written_by(pid, places):
                writer = writers.setdefault(path, Writer())
                if is_program:
                    writer.pids.add(pid)
                writer.flags |= flags
                writer.is_no_data |= is_no_data
            # A mapping needs no descriptor. The first write to it changes the file's times.
            for place in _SHARED_MAPPING.findall(_read(f"/proc/{pid}/maps")) if active else ():
                if mapped := places.path_of(os.fsdecode(place)):
                    writers.setdefault(mapped, Writer()).is_mapped = True
    for path, mark in active.items():
        # A writer that is still truncating a file has no descriptor yet.
        may_be_hidden = mark.size == 0 and stat.S_ISREG(mark.mode)
        if path in writers or (may_be_hidden and refuses_lease(places.place_of(path))):
            writers.setdefault(path, Writer()).is_database = _is_database(places.place_of(path))
    return writers


def write_back_mappings(places: Places) -> None:
    """Writes to a mapped file in a shared directory reach the disk beneath it once any descriptor of it is closed."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            for place in set(map(os.fsdecode, _SHARED_MAPPING.findall(_read(f"/proc/{pid}/maps")))):
                if places.path_of(place):
                    _read(f"/proc/{pid}/root{place.removeprefix(image.ROOT)}", 0)


def _written_by(pid: str, places: Places) -> Iterator[tuple[str, int, bool]]:
    for descriptor in os.listdir(f"/proc/{pid}/fd"):
        # It may be closed meanwhile.
        with contextlib.suppress(OSError, IndexError):
            link = f"/proc/{pid}/fd/{descriptor}"
            if (path := places.path_of(os.readlink(link))) is None:
                continue
            info = _read(f"/proc/{pid}/fdinfo/{descriptor}")
            flags = int(info.partition(b"flags:")[2].split()[0], 8)
            if flags & (os.O_WRONLY | os.O_RDWR):
                yield path, flags, descriptor == "2" or (b"\nlock:" in info and os.path.getsize(link) == 0)


def ends_with_line(place: str, size: int) -> bool:
    """Whether the first `size` bytes of a file are text that ends with a whole line."""
    with contextlib.suppress(OSError), open(os.open(place, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
        tail = os.pread(file.fileno(), min(size, _TAIL_BYTES), max(0, size - _TAIL_BYTES))
        return tail.endswith(b"\n") and not re.search(rb"[\0-\6\16-\32]", tail)
    return False


def _read(place: str, size: int = -1) -> bytes:
    with open(os.open(place, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
        return file.read(size)


def refuses_lease(place: str) -> bool:
    """The kernel grants a read lease only if nobody has the file open for writing."""
    try:
        with open(os.open(place, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as file:
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
    except OSError as error:
        # A network file system refuses a lease whenever its server has not delegated the file.
        return isinstance(error, BlockingIOError) and file_system_of(place) not in _NETWORK_FILE_SYSTEMS
    return False


def _is_database(place: str) -> bool:
    database = place.rpartition("-")[0] if place.endswith(("-journal", "-wal", "-shm")) else place
    with contextlib.suppress(OSError):
        return _read(database, len(_SQLITE_HEADER)) == _SQLITE_HEADER
    return False


def birth_ns(place: str) -> int:
    """When a file was created, or 0 if the system does not tell. Python has no `statx`."""
    result = ctypes.create_string_buffer(_STATX_BYTES)
    if not hasattr(_LIBC, "statx") or _LIBC.statx(_AT_FDCWD, os.fsencode(place), 0, _STATX_BTIME, result) != 0:
        return 0
    seconds, nanoseconds = struct.unpack_from("qI", result, _BTIME_OFFSET)
    return seconds * 10**9 + nanoseconds if struct.unpack_from("I", result)[0] & _STATX_BTIME else 0
