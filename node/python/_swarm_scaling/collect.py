"""Unpacks the result of a drained worker from standard input into a new directory of the lead's output.

The directory appears complete or not at all. Its name is printed, or else the reason for exit code 1. The argument is JSON,
see `node/lease/scaling/files.ts`.
"""

from __future__ import annotations

import itertools
import json
import os
import shutil
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_files.digging import lacks_room
from _swarm_files.result_notes import LEFT_OUT, LOST


class Input:
    """Remembers its last bytes, because `tarfile` takes a stream that ends between two files for a complete one."""

    tail = b""

    def read(self, size: int) -> bytes:
        data = sys.stdin.buffer.read(size)
        self.tail = (self.tail + data)[-tarfile.BLOCKSIZE :]
        return data


def checked(archive: tarfile.TarFile, staging: str, given: dict[str, Any]) -> Iterator[tarfile.TarInfo]:
    earlier = [os.path.join(folder, name) for folder, dirs, files in os.walk(given["parent"]) for name in dirs + files]
    size = sum(os.lstat(path).st_size for path in earlier)
    for count, entry in enumerate(archive, len(earlier) + 1):
        size += entry.size
        # The requester reports these notes only if they come from the worker itself.
        if entry.name in (LOST, LEFT_OUT):
            raise ValueError("some of them cannot be packed")
        if size > given["maxBytes"] or count > given["maxEntries"] or (entry.size and lacks_room(staging, entry.size)):
            raise ValueError("the lead has no room for them")
        for name in [entry.name, entry.linkname] if entry.islnk() else [entry.name]:
            if not os.path.realpath(os.path.join(staging, name)).startswith(staging + "/"):
                raise ValueError("one of them lies outside of the result")
        yield entry


def collect(staging: str, given: dict[str, Any]) -> str:
    source: Any = Input()
    with tarfile.open(fileobj=source, mode="r|") as archive:
        archive.extraction_filter = lambda entry, _: entry
        archive.extractall(staging, checked(archive, staging, given))
    while source.read(tarfile.RECORDSIZE):
        pass
    if not source.tail.endswith(given["trailer"].encode()):
        raise ValueError("the transfer was interrupted")
    if not os.listdir(staging):
        return ""
    os.makedirs(given["parent"], exist_ok=True)
    names = (f"{given['name']}{f'-{number}' if number > 1 else ''}" for number in itertools.count(1))
    name = next(name for name in names if not os.path.lexists(os.path.join(given["parent"], name)))
    os.chmod(staging, 0o755)
    os.rename(staging, os.path.join(given["parent"], name))
    return name


def main() -> None:
    given = json.loads(sys.argv[1])
    staging = os.path.realpath(tempfile.mkdtemp(prefix=".collecting-", dir=given["scratch"]))
    try:
        print(collect(staging, given))
    except (OSError, ValueError, tarfile.TarError) as error:
        print(error)
        sys.exit(1)
    finally:
        shutil.rmtree(staging, ignore_errors=True)


if __name__ == "__main__":
    main()
