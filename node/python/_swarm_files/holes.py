"""Finds the holes of files, and makes some. A file with holes is long and takes little room: a database, a file made by `truncate`."""

import errno
import os

_BLOCK = 512
# As a file with this many pieces takes long to look through, the rest of it counts as one piece.
_MAX_PIECES = 100_000
_RUN = bytes(64 << 10)


def pieces(fd, size):
    """The parts of an open file that are no holes, as a list of (start, end). It leaves the file at its beginning."""
    if os.fstat(fd).st_blocks * _BLOCK >= size:
        return [(0, size)] if size > 0 else []
    found = []
    end = 0
    try:
        while end < size and len(found) < _MAX_PIECES:
            start = os.lseek(fd, end, os.SEEK_DATA)
            end = os.lseek(fd, start, os.SEEK_HOLE)
            if start < size:
                found.append((start, min(end, size)))
        if end < size:
            found.append((end, size))
    except OSError as error:
        # ENXIO: only a hole is left. Some file systems cannot tell.
        if error.errno != errno.ENXIO:
            found = [(0, size)]
    os.lseek(fd, 0, os.SEEK_SET)
    return found


def write(source, size, file):
    """Copies the next bytes of a stream to a new file, without long runs of zeros. Returns whether all have come."""
    while size > 0:
        part = source.read(min(len(_RUN), size))
        if not part:
            return False
        if part == _RUN:
            file.seek(len(part), os.SEEK_CUR)
        else:
            file.write(part)
        size -= len(part)
    file.truncate()
    return True
