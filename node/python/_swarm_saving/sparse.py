"""Sparse files, such as a database that maps more than it has written. A backup stores only their pieces of data."""

from __future__ import annotations

import bisect
import itertools
import os
from collections.abc import Iterable
from typing import BinaryIO, Callable

from _swarm_files import holes

# The start and the end of each piece.
Pieces = list[tuple[int, int]]

# Smaller holes count as data, which keeps a backup's list short.
_MIN_HOLE_BYTES = 1 << 20


def pieces_of(descriptor: int, size: int) -> Pieces:
    """A file that is mostly data counts as one piece, since only such a file is backed up by its new bytes."""
    pieces = [(0, 0)]
    for start, end in [*holes.pieces(descriptor, size), (size, size)]:
        if start - pieces[-1][1] < _MIN_HOLE_BYTES:
            start = pieces.pop()[0]
        pieces.append((start, end))
    if sum(end - start for start, end in pieces) > size / 2:
        return [(0, size)]
    return [(start, end) for start, end in pieces if start < end]


def without_holes(read: Callable[[int, int], bytes], pieces: Pieces) -> Callable[[int, int], bytes]:
    """Reads the pieces as if they lay side by side. One call reads from one piece."""
    offsets = [0, *itertools.accumulate(end - start for start, end in pieces)]

    def read_data(count: int, at: int) -> bytes:
        number = bisect.bisect_right(offsets, at) - 1
        if number == len(pieces):
            return b""
        return read(min(count, offsets[number + 1] - at), pieces[number][0] + at - offsets[number])

    return read_data


def write_with_holes(file: BinaryIO, blocks: Iterable[bytes], pieces: Pieces, size: int) -> None:
    """The inverse of `without_holes`."""
    rest, later = memoryview(b""), iter(blocks)
    for start, end in pieces:
        file.seek(start, os.SEEK_SET)
        while file.tell() < end:
            rest = rest or memoryview(next(later))
            rest = rest[file.write(rest[: end - file.tell()]) :]
    file.truncate(size)
