"""Keeps files readable as they were at one moment, while the program goes on.

The newest small files are copied. The others are read later from the program's own, and checked afterwards. A file
that fails this check is copied right after the next moment, and if that fails too, within it.
"""

from __future__ import annotations

import contextlib
import errno
import math
import os
import resource
import shutil
import stat
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from typing import Callable

from _swarm_saving.pause import MAX_PAUSE_S
from _swarm_saving.places import Mark, Places
from _swarm_saving.sparse import Pieces, pieces_of
from _swarm_saving.writers import Writer

SMALL_BYTES = 16 << 20
BLOCK_BYTES = 1 << 20
_MAX_COPIED_BYTES = 64 << 20
_MAX_MAPPED_BYTES = 256 << 20
_MAX_HELD_FILES = 1000
_MAX_DISK_SHARE = 0.25
_SAMPLES, _SAMPLE_BYTES = 16, 1024
_MAX_READINGS = 100

# Takes a number of bytes and an offset.
Read = Callable[[int, int], bytes]

resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


class Changed(Exception):
    """A file is no longer as it was at the moment. The argument is its path."""


class Snapshot(contextlib.ExitStack):  # type: ignore[type-arg, unused-ignore]
    def __init__(self, places: Places, failures: Counter[str]) -> None:
        """`failures` counts for each file how often it changed before it was read."""
        super().__init__()
        self.marks: dict[str, Mark] = {}
        self.links: dict[str, str] = {}
        # Only of the files that have holes.
        self.pieces: dict[str, Pieces] = {}
        self._places, self._failures = places, failures
        self._copied_bytes = 0
        self._copies = self.enter_context(tempfile.TemporaryFile(dir=places.scratch))
        self._offsets: dict[str, int] = {}
        self._descriptors: dict[str, int] = {}
        self._samples: dict[str, bytes] = {}
        self._errors: dict[str, OSError] = {}

    def hold(self, marks: dict[str, Mark], new: list[str], writers: dict[str, Writer]) -> None:
        """Called within the moment, with the files that are not stored yet."""
        self.marks = marks
        deadline = time.monotonic() + MAX_PAUSE_S / 2
        for count, path in enumerate(
            sorted(new, key=lambda each: (marks[each].size <= SMALL_BYTES, -marks[each].ctime_ns))
        ):
            try:
                if stat.S_ISLNK(marks[path].mode):
                    self.links[path] = os.readlink(self._places.place_of(path))
                elif count < _MAX_HELD_FILES or path in writers or self._failures[path]:
                    self._hold(path, writers.get(path, Writer()), deadline)
            except FileNotFoundError as error:
                raise Changed(path) from error
            except OSError as error:
                self._errors[path] = error
                del self._failures[path]

    def data_bytes(self, path: str) -> int:
        return sum(end - start for start, end in self._data_of(path))

    def _data_of(self, path: str) -> Pieces:
        return self.pieces.get(path, [(0, self.marks[path].size)])

    def _blocks(self, path: str) -> Iterator[tuple[int, int]]:
        """The number of bytes and the offset of each."""
        for start, end in self._data_of(path):
            for at in range(start, end, BLOCK_BYTES):
                yield min(BLOCK_BYTES, end - at), at

    def _hold(self, path: str, writer: Writer, deadline: float) -> None:
        size = self.marks[path].size
        descriptor = self._descriptors[path] = self._open(path)
        self.callback(os.close, descriptor)
        is_appended = writer.flags & os.O_APPEND
        if size > SMALL_BYTES and (pieces := pieces_of(descriptor, size)) != [(0, size)]:
            self.pieces[path] = pieces
        if self._failures[path] > 1 or (writer.is_mapped and self.data_bytes(path) <= _MAX_MAPPED_BYTES):
            self._copy(path, deadline)
            # No time shows a write to mapped memory, so only a second reading does.
            for count, at in self._blocks(path) if writer.is_mapped else ():
                if os.pread(descriptor, count, at) != os.pread(self._copies.fileno(), count, self._offsets[path] + at):
                    raise Changed(path)
            if path in self.pieces and pieces_of(descriptor, size) != self.pieces[path]:
                raise Changed(path)
        elif size <= SMALL_BYTES and self._copied_bytes < _MAX_COPIED_BYTES and not is_appended:
            self._copy(path)
        elif is_appended or not (writer.flags & os.O_RDWR or writer.is_database):
            self._samples[path] = _samples(descriptor, size)

    def copy_restless(self) -> None:
        """Called right after the moment. A local copy is much faster than an upload."""
        for path in self._descriptors.keys() - self._offsets.keys() - self._errors.keys():
            if self._failures[path]:
                with contextlib.suppress(OSError), self.reading(path):
                    self._copy(path)

    @contextlib.contextmanager
    def reading(self, path: str) -> Iterator[Read]:
        """Raises `Changed` at the end if the bytes were not those of the moment. A file may have grown since."""
        if path in self._errors:
            raise self._errors[path]
        if path in self._offsets:
            yield lambda count, at: os.pread(self._copies.fileno(), count, self._offsets[path] + at)
            return
        descriptor = os.dup(self._descriptors[path]) if path in self._descriptors else self._open(path)
        try:
            # An upload must send as many bytes as it has announced.
            yield lambda count, at: os.pread(descriptor, count, at).ljust(count, b"\0")
            mark, now = self.marks[path], os.fstat(descriptor)
            has_grown = now.st_size > mark.size and self._samples.get(path) == _samples(descriptor, mark.size)
            if (now.st_size, now.st_mtime_ns) != (mark.size, mark.mtime_ns) and not has_grown:
                self._failures[path] += 1
                raise Changed(path)
        finally:
            os.close(descriptor)

    def _open(self, path: str) -> int:
        try:
            return os.open(self._places.place_of(path), os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        except (FileNotFoundError, NotADirectoryError) as error:
            raise Changed(path) from error

    def _copy(self, path: str, deadline: float = math.inf) -> None:
        size, offset = self.data_bytes(path), self._copies.seek(0, os.SEEK_END)
        if size > SMALL_BYTES and self._copied_bytes + size > shutil.disk_usage(self._places.scratch).free * _MAX_DISK_SHARE:
            raise OSError(errno.ENOSPC, "it keeps changing, and the disk has no room for a copy")
        for count, at in self._blocks(path):
            if size > SMALL_BYTES and time.monotonic() > deadline:
                raise OSError(errno.ETIME, "it keeps changing, and is too large to copy in a pause")
            self._copies.seek(offset + at)
            self._copied_bytes += self._copies.write(os.pread(self._descriptors[path], count, at))
        self._copies.flush()
        self._offsets[path] = offset


class Growing:
    """Files that are being appended to, as they were at one instant. It has none if they never rest for that long."""

    def __init__(self, places: Places, paths: set[str]) -> None:
        self._places = places
        self.marks: dict[str, Mark] = {}
        for _ in range(_MAX_READINGS):
            marks = places.marks_of(paths)
            self._samples = {path: self._sample(path, mark.size) for path, mark in marks.items()}
            # Two equal readings enclose the instant.
            if places.marks_of(paths) == marks:
                self.marks = marks
                break

    def only_grown(self, later: dict[str, Mark]) -> dict[str, Mark]:
        """The earlier marks of the files that have grown since, and were not written anew."""
        return {
            path: mark
            for path, mark in self.marks.items()
            if 0 < mark.size < later.get(path, mark).size and self._sample(path, mark.size) == self._samples[path]
        }

    def _sample(self, path: str, size: int) -> bytes:
        try:
            with open(os.open(self._places.place_of(path), os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as file:
                return _samples(file.fileno(), size)
        except OSError:
            # The snapshot reports a file that is gone or unreadable.
            return b""


def _samples(descriptor: int, size: int) -> bytes:
    """Pieces from the first byte to the last, which tell a file that has grown from one that was written anew."""
    count = min(size, _SAMPLE_BYTES)
    return b"".join(os.pread(descriptor, count, (size - count) * number // _SAMPLES) for number in range(_SAMPLES + 1))
