"""Writes the tar stream of a job's result, within the provider's limits.

The files may be hostile, and can change while they are read. So each file is sent with the size that its header
announces, filled up with zeros if it has become shorter.
"""

from __future__ import annotations

import os
import re
import stat
import tarfile

from _swarm_files import holes
from _swarm_files.digging import Digger
from _swarm_files.result_notes import LOST, Notes
from _swarm_files.tar_header import header_of

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import BinaryIO, Callable

CHUNK = 1 << 20
BLOCK = 512
_ZEROS = bytes(CHUNK)
# Holes become zeros in the stream, and requesters unpack eight times what they accept.
_STREAM_FACTOR = 7
# The extended header with an entry's time compresses to almost nothing, so it does not count towards the result limit.
_TIME_BYTES = 2 * BLOCK


class TooMuch(Exception):
    """An entry exceeds a limit. The message says which one."""


class ResultTar:
    def __init__(self, out: BinaryIO, max_bytes: int, max_entries: int, digger: Digger, notes: Notes) -> None:
        self._out, self._max_bytes, self._max_entries = out, max_bytes, max_entries
        self._digger, self._notes = digger, notes
        # Every name in the archive, and whether it is a folder.
        self.names: dict[str, bool] = {}
        # `_bytes` counts what takes room, and `_stream_bytes` holes too.
        self._entries = 0
        self._bytes = self._stream_bytes = notes.deleted_bytes
        # The name and the plain name of each file, by device and inode.
        self._files: dict[tuple[int, int], tuple[str, str]] = {}
        self._area = ""

    def add_folder(self, name: str, info: os.stat_result) -> None:
        self._write_header(name, self._entry(name, info, tarfile.DIRTYPE))

    def add_link(self, name: str, target: str, info: os.stat_result) -> None:
        entry = self._entry(name, info, tarfile.SYMTYPE)
        entry.linkname = target
        self._write_header(name, entry)

    def add_file(self, name: str, path: str) -> None:
        fd = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            self._add_open_file(name, path, fd)
        finally:
            os.close(fd)

    def finish(self, trailer: bytes = b"") -> None:
        """Writes the notes and the end of the archive. The trailer is for the requester's node, and is no file."""
        for name, content in self._notes.files():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            self._out.write(entry.tobuf(tarfile.PAX_FORMAT) + content + bytes(-len(content) % BLOCK))
        self._out.write(bytes(2 * BLOCK) + trailer)

    def _add_open_file(self, name: str, path: str, fd: int) -> None:
        info = os.fstat(fd)
        if not stat.S_ISREG(info.st_mode):
            return self._notes.leave_out(name, "not a file")
        key = (info.st_dev, info.st_ino)
        if key in self._files:
            entry = self._entry(name, info, tarfile.LNKTYPE)
            first, entry.linkname = self._files[key]
            if first != entry.linkname:
                entry.pax_headers = {**entry.pax_headers, "linkpath": first}
            return self._write_header(name, entry)
        if key in self._digger.earlier:
            return self._notes.leave_out(name, "the provider's disk filled up during the transfer", LOST)
        entry = self._entry(name, info, tarfile.REGTYPE)
        entry.size = info.st_size
        parts = holes.pieces(fd, entry.size)
        self._write_header(name, entry, sum(end - start for start, end in parts))
        self._files[key] = name, entry.name
        with self._digger.open(path, key, entry.size) as dig:
            missing = self._copy(fd, entry.size, parts, dig)
        if missing:
            self._notes.leave_out(name, f"{missing} bytes could not be read and were replaced with zeros", LOST)

    def _entry(self, name: str, info: os.stat_result, kind: bytes) -> tarfile.TarInfo:
        entry = tarfile.TarInfo(name)
        entry.type = kind
        entry.mode = info.st_mode & 0o777
        entry.mtime = max(0, int(info.st_mtime))
        # Whole seconds would not tell which of two files is newer.
        seconds, nanoseconds = divmod(max(0, info.st_mtime_ns), 10**9)
        entry.pax_headers = {"mtime": f"{seconds}.{nanoseconds:09d}"}
        raw = os.fsencode(name)
        if b"\n" in raw or raw.decode("utf-8", "replace").encode() != raw:
            # A reader that cannot use such a name takes the plain one.
            entry.pax_headers = {**entry.pax_headers, "path": name}
            plain = re.sub(rb"[^A-Za-z0-9._/ +=@~-]", lambda match: b"%%%02X" % match[0][0], raw).decode()
            entry.name = plain if len(plain) < 100 else f"{plain[:80]}~{self._entries}"
        return entry

    def _write_header(self, name: str, entry: tarfile.TarInfo, room: int = 0) -> None:
        """Sends the header of an entry whose content takes `room` bytes of a disk."""
        # Requesters compare the members' working directories, but not their `$SWARM_OUTPUT`.
        area = "work" if self._notes.is_work else "output"
        if area != self._area:
            entry.pax_headers = {**entry.pax_headers, "comment": area}
        header = header_of(entry)
        size = len(header) + entry.size + -entry.size % BLOCK
        counted = len(header) - _TIME_BYTES
        max_stream_bytes = _STREAM_FACTOR * self._max_bytes
        if self._entries == self._max_entries:
            raise TooMuch(f"there are more than {self._max_entries} files and directories")
        if self._bytes + counted + room + BLOCK > self._max_bytes:
            raise TooMuch(f"{room >> 20 or 'less than 1'} MiB, and this provider's result limit is {self._max_bytes >> 20} MiB")
        if self._stream_bytes + size + BLOCK > max_stream_bytes:
            raise TooMuch(f"{entry.size >> 20} MiB including sparse holes, and the transfer limit is {max_stream_bytes >> 20} MiB")
        self._area = area
        self._entries += 1
        self._bytes += counted + room + -entry.size % BLOCK
        self._stream_bytes += size
        self.names[name] = entry.isdir()
        self._out.write(header)

    def _write_zeros(self, count: int) -> None:
        while count > 0:
            self._out.write(_ZEROS[:count])
            count -= CHUNK

    def _copy(self, fd: int, size: int, parts: list[tuple[int, int]], dig: Callable[[int, int], object]) -> int:
        """Sends exactly `size` bytes, of which `parts` are no holes. Returns how many zeros stand for what cannot be read."""
        at = missing = 0
        for start, end in parts:
            self._write_zeros(start - at)
            at = start
            while at < end:
                try:
                    data = os.pread(fd, min(CHUNK, end - at), at)
                except OSError:
                    data = b""
                if not data:
                    missing += end - at
                    self._write_zeros(end - at)
                    break
                self._out.write(data)
                dig(at, len(data))
                at += len(data)
            at = end
        self._write_zeros(size - at)
        self._out.write(bytes(-size % BLOCK))
        return missing
