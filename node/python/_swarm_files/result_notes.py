"""The notes at the end of a job's result, which name everything that is missing from it.

swarm-lost.txt has files whose content is lost, and swarm-left-out.txt the rest, such as sockets and links to nothing. Both
fail the run. Outside of `$SWARM_OUTPUT`, swarm-left-behind.txt takes that rest, since no content is lost with it.
swarm-deleted.txt names every uploaded entry that is gone, and `FOLDER/*` for a folder that was made anew.
For swarm-restored.txt, see `restored.py`.
After a crash, swarm-output.txt names the files of `$SWARM_OUTPUT`, which a new job cannot continue.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator

LEFT_OUT, LOST, LEFT_BEHIND = "swarm-left-out.txt", "swarm-lost.txt", "swarm-left-behind.txt"
DELETED, RESTORED, OUTPUT = "swarm-deleted.txt", "swarm-restored.txt", "swarm-output.txt"
_ALL = (LEFT_OUT, LOST, LEFT_BEHIND, DELETED, RESTORED, OUTPUT)
# Only the requester makes this directory.
_BACKUP = "swarm-last-backup"
_MAX_LINES = 1000
_MAX_LINE_BYTES = 780


class Notes:
    def __init__(self) -> None:
        # Whether the working directory is being packed.
        self.is_work = False
        self._lines: dict[str, list[bytes]] = {note: [] for note in _ALL}
        self._unnamed = dict.fromkeys(_ALL, 0)

    def leave_out(self, name: str, reason: str, note: str = LEFT_OUT) -> None:
        # In the working directory a link to a data set is no result, and neither is a socket.
        is_harmless = self.is_work and note != LOST
        self.add(LEFT_BEHIND if is_harmless else note, f"{shown(name or '$SWARM_OUTPUT')}: {reason}")

    def add(self, note: str, line: str) -> None:
        if len(self._lines[note]) == _MAX_LINES:
            self._unnamed[note] += 1
        else:
            self._lines[note].append(line.encode()[:_MAX_LINE_BYTES].decode("utf-8", "ignore").encode() + b"\n")

    def put(self, note: str, content: bytes) -> None:
        self._lines[note] = [content]

    def add_outputs(self, is_folder: dict[str, bool]) -> None:
        for name in is_folder:
            if not is_folder[name]:
                self.add(OUTPUT, shown(name.replace("\\", "\\\\")))

    def put_deleted(self, paths: Iterable[str]) -> None:
        """The requester deletes these paths, so the list is never cut, and a backslash is escaped too."""
        self._lines[DELETED] = [shown(path.replace("\\", "\\\\")).encode() + b"\n" for path in paths]

    @property
    def deleted_bytes(self) -> int:
        return sum(map(len, self._lines[DELETED]))

    def files(self) -> Iterator[tuple[str, bytes]]:
        """The name and content of each note that says something."""
        for note, lines in self._lines.items():
            content = b"".join(lines)
            if self._unnamed[note]:
                content += b"and %d more\n" % self._unnamed[note]
            if content:
                yield note, content


def shown(name: str) -> str:
    r"""A name as one line of UTF-8, such as Mu\xf1oz.txt."""
    text = os.fsencode(name).decode("utf-8", "backslashreplace")
    return re.sub(r"[\x00-\x1f\x7f]", lambda match: repr(match[0])[1:-1], text)


def own_name(name: str) -> str:
    """The name of a program's file in the result. Copies of earlier results have notes of their own."""
    return f"program-{name}" if name.partition("/")[0] in (*_ALL, _BACKUP) else name
