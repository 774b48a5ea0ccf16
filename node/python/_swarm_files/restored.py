"""What a restarted job has done with its restored files. The saver records them, and the packer adds a note to the result.

The requester reads the notes of all members, and removes them: see `node/jobs/running/restarts/`.
"""

from __future__ import annotations

import json
import os
import re
import zlib

# Every job's packer loads this module, and `typing` is slow to import.
TYPE_CHECKING = False
if TYPE_CHECKING:
    # A file's place, version, ctime, size and checksum.
    File = tuple[str, str, int, int, "int | None"]
    # A path, its directory, and the place where the program may write it again, or ''.
    Missing = tuple[str, str, str]

_RECORD = ".swarm-restored"
_BLOCK_BYTES = 1 << 20
# Ray Data's files have the ID of their write, and the number of their task.
_RAY_DATA_FILE = re.compile(r"_[0-9a-f]{32}_\d{6}[^/]*$")


def record(folder: str, files: list[File], missing: list[Missing], torn: dict[str, str], has_others: bool) -> None:
    """`torn` has the versions that were still open in their backup, with their `open`."""
    place = os.path.join(folder, _RECORD)
    with open(f"{place}.new", "w") as out:
        json.dump([files, missing, torn, has_others], out)
    os.replace(f"{place}.new", place)


class Restored:
    def __init__(self, folder: str) -> None:
        """Call this before packing, which may change files."""
        try:
            with open(os.path.join(folder, _RECORD)) as source:
                files, missing, torn, has_others = json.load(source)
        except (OSError, ValueError):
            files, missing, torn, has_others = [], [], {}, False
        self._torn = torn
        self._is_compared = has_others and bool(files or missing)
        self._missing = [
            {"path": path, "directory": directory} for path, directory, place in missing if not os.path.lexists(place)
        ]
        self._versions: dict[tuple[int, int], str] = {}
        self._replaced: list[str] = []
        self._appended: list[str] = []
        self._unchanged: dict[str, str] = {}
        for place, version, ctime_ns, size, crc in files:
            if os.path.lexists(place) and (info := os.lstat(place)).st_ctime_ns == ctime_ns:
                self._versions[info.st_ino, ctime_ns] = version
            else:
                self._replaced.append(version)
                if has_others and _has_grown(place, size, crc):
                    self._appended.append(version)

    def add(self, name: str, info: os.stat_result) -> None:
        """Called for each file and link in the result."""
        if version := self._versions.pop((info.st_ino, info.st_ctime_ns), None):
            self._unchanged[name] = version

    def note(self) -> bytes:
        """Empty if the requester has nothing to do."""
        torn = {version: self._torn[version] for version in self._unchanged.values() if version in self._torn}
        if not (self._is_compared or self._missing or torn or any(map(_RAY_DATA_FILE.search, self._unchanged))):
            return b""
        return json.dumps(
            {
                "unchanged": self._unchanged,
                "replaced": self._replaced,
                "appended": self._appended,
                "missing": self._missing,
                "torn": torn,
            }
        ).encode()


def _has_grown(place: str, size: int, crc: int | None) -> bool:
    if not (os.path.isfile(place) and os.access(place, os.R_OK) and 0 < size < os.path.getsize(place)):
        return False
    found = 0
    with open(place, "rb") as file:
        for at in range(0, size, _BLOCK_BYTES):
            found = zlib.crc32(file.read(min(_BLOCK_BYTES, size - at)), found)
    return found == crc
