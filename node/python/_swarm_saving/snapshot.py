"""Keeps files readable as they were at one moment, while the program goes on.

The newest small files are copied. The others are read later from the program's own, and checked afterwards. A file
that fails this check is copied right after the next moment, and if that fails too, within it.
"""

from __future__ import annotations

import contextlib
import errno
import functools
import math
import os
import resource
import shutil
import stat
import tempfile
import time
from collections import Counter
from collections.abc import Iterator

from _swarm_saving.checksums import BLOCK_BYTES, Checksums, Read
from _swarm_saving.pause import MAX_PAUSE_S
from _swarm_saving.places import Mark, Places
from _swarm_saving.sparse import Pieces, pieces_of
from _swarm_saving.writers import Writer, refuses_lease

SMALL_BYTES = 16 << 20
_MAX_COPIED_BYTES = 64 << 20
_MAX_MAPPED_BYTES = 256 << 20
_MAX_HELD_FILES = 1000
_MAX_DISK_SHARE = 0.25
_MAX_READINGS = 100

resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


class Changed(Exception):
    """A file is no longer as it was at the moment. The argument is its path."""


class Snapshot(contextlib.ExitStack):  # type: ignore[type-arg, unused-ignore]
    def __init__(self, places: Places, failures: Counter[str], checksums: Checksums) -> None:
        """`failures` counts for each file how often it changed before it was read."""
        super().__init__()
        self.marks: dict[str, Mark] = {}
        self.links: dict[str, str] = {}
        # Only of the files that have holes.
        self.pieces: dict[str, Pieces] = {}
        # The mapped files that are too large to copy. Nothing shows whether they change after the moment.
        self.unchecked: set[str] = set()
        self._places, self._failures, self._checksums = places, failures, checksums
        self._copied_bytes = 0
        self._copies = self.enter_context(tempfile.TemporaryFile(dir=places.scratch))
        self._offsets: dict[str, int] = {}
        self._descriptors: dict[str, int] = {}
        self._writers: dict[str, Writer] = {}
        self._errors: dict[str, OSError] = {}

    def hold(self, marks: dict[str, Mark], new: list[str], writers: dict[str, Writer]) -> None:
        """Called within the moment, with the files that are not stored yet."""
        self.marks, self._writers = marks, writers
        deadline = time.monotonic() + MAX_PAUSE_S / 2
        for count, path in enumerate(
            sorted(new, key=lambda each: (marks[each].size <= SMALL_BYTES, -marks[each].ctime_ns))
        ):
            try:
                if stat.S_ISLNK(marks[path].mode):
                    self.links[path] = os.readlink(self._places.place_of(path))
                elif count < _MAX_HELD_FILES or path in writers or path in self._checksums or self._failures[path]:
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
        elif writer.only_grows or (self._failures[path] < 2 and (writer.flags & os.O_WRONLY or path in self._checksums)):
            self._checksums.extend(path, size)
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
        elif writer.is_mapped:
            self.unchecked.add(path)
        # The moment lets such a file grow.
        if writer.only_grows and path in self._offsets and path not in self.pieces:
            if not self._checksums.confirm(path, self._read_copy(path), size):
                raise Changed(path)

    def _read_copy(self, path: str) -> Read:
        return lambda count, at: os.pread(self._copies.fileno(), count, self._offsets[path] + at)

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
            yield self._read_copy(path)
            return
        descriptor = os.dup(self._descriptors[path]) if path in self._descriptors else self._open(path)
        try:
            # An upload must send as many bytes as it has announced.
            yield lambda count, at: os.pread(descriptor, count, at).ljust(count, b"\0")
            self._check(path, descriptor)
        finally:
            os.close(descriptor)

    def _check(self, path: str, descriptor: int) -> None:
        mark, now, place, closes = self.marks[path], os.fstat(descriptor), self._places.place_of(path), self._places.closes
        if now.st_size > mark.size and path not in self.pieces:
            if path not in self._checksums and path not in self._writers:
                self._follow_grown()
                raise Changed(path)
            read = functools.partial(os.pread, descriptor)
            if path in self._checksums and self._checksums.confirm(path, read, mark.size):
                return
        may_be_mapped = closes.is_needed(place, now) and path not in self._writers and refuses_lease(place)
        closes.update()
        if may_be_mapped or (now.st_size, now.st_mtime_ns, closes.of(now)) != (mark.size, mark.mtime_ns, mark.closes):
            self._failures[path] += 1
            raise Changed(path)

    def _follow_grown(self) -> None:
        """A program may close its files between two appends. The next moment knows of all that have grown by now."""
        for path, now in self._places.marks_of(self.marks.keys() - self._offsets.keys()).items():
            if now.size > self.marks[path].size:
                self._checksums.extend(path, now.size)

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

    def __init__(self, places: Places, paths: set[str], checksums: Checksums) -> None:
        self.marks: dict[str, Mark] = {}
        for _ in range(_MAX_READINGS):
            marks = places.marks_of(paths)
            for path, mark in marks.items():
                checksums.extend(path, mark.size)
            # Two equal readings enclose the instant.
            if places.marks_of(paths) == marks:
                self.marks = marks
                break

    def grown(self, later: dict[str, Mark]) -> dict[str, Mark]:
        """The earlier marks of the files that have grown since. The snapshot checks that they have only grown."""
        return {path: mark for path, mark in self.marks.items() if 0 < mark.size < later.get(path, mark).size}
