"""Follows the files that other members write into the lead's shared directories.

If their writer is killed, sftp-server closes them like whole files. The only sign is that the job stops right afterwards.
"""

from __future__ import annotations

from collections.abc import Mapping

# The time that the lead takes to learn that another member's program has ended.
_NOTICE_S = 2


class RemoteWrites:
    def __init__(self) -> None:
        self._open: set[str] = set()
        self._closed_at: dict[str, float] = {}
        # The files that were being written when the stop began. Later ones come from a program that handles SIGTERM.
        self._interrupted: set[str] | None = None

    def note(self, opened: Mapping[str, set[str]], now: float, is_stopping: bool) -> None:
        """`opened` has the pids of each open file's writers."""
        was_open, self._open = self._open, {path for path, pids in opened.items() if any(map(_is_server, pids))}
        self._closed_at = {path: at for path, at in self._closed_at.items() if now - at < _NOTICE_S}
        self._closed_at.update(dict.fromkeys(was_open - self._open, now))
        if is_stopping and self._interrupted is None:
            self._interrupted = {*self._open, *self._closed_at}

    def doubtful(self) -> set[str]:
        """The closed files that may be incomplete."""
        return set(self._closed_at if self._interrupted is None else self._interrupted) - self._open

    @property
    def is_stopping(self) -> bool:
        return self._interrupted is not None


def _is_server(pid: str) -> bool:
    try:
        with open(f"/proc/{pid}/comm", "rb") as name:
            return name.read() == b"sftp-server\n"
    except OSError:
        return False
