"""Makes the header of a tar entry. For a small file, `tarfile` takes longer over that than the rest of packing it."""

from __future__ import annotations

import struct
import tarfile

# Name, numbers, checksum, type and magic of ustar. The other fields stay empty.
_BLOCK = struct.Struct("100s48s8sc100x8s247x")
_MAX_NAME_BYTES = 100
_MAX_NUMBER = 8**11 - 1


def header_of(entry: tarfile.TarInfo) -> bytes:
    """`entry` has no owner, and its exact time in `pax_headers`."""
    is_short = entry.name.isascii() and len(entry.name) <= _MAX_NAME_BYTES and max(entry.size, entry.mtime) <= _MAX_NUMBER
    if entry.type != tarfile.REGTYPE or len(entry.pax_headers) > 1 or not is_short:
        return entry.tobuf(tarfile.PAX_FORMAT, "utf-8", "surrogateescape")
    time = f" mtime={entry.pax_headers['mtime']}\n"
    # A record begins with its own length, which has two digits here.
    record = f"{len(time) + 2}{time}".encode()
    extended = _block(b"././@PaxHeader", tarfile.XHDTYPE, 0, len(record), 0) + record.ljust(_BLOCK.size, b"\0")
    return extended + _block(entry.name.encode(), entry.type, entry.mode, entry.size, int(entry.mtime))


def _block(name: bytes, kind: bytes, mode: int, size: int, mtime: int) -> bytes:
    numbers = b"%07o\0%07o\0%07o\0%011o\0%011o\0" % (mode, 0, 0, size, mtime)
    checksum = sum(name + numbers + b" " * 8 + kind + tarfile.POSIX_MAGIC)
    return _BLOCK.pack(name, numbers, b"%06o\0 " % checksum, kind, tarfile.POSIX_MAGIC)
