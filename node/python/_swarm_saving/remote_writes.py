"""Follows the files that other members write into the lead's shared directories.

If their writer is killed, sftp-server closes them like whole files. The signs are that the job stops right afterwards,
and that there is less than before.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable
from typing import Any

from _swarm_saving import snapshot
from _swarm_saving.groups import family_of, group_of

# The time that the lead takes to learn that another member's program has ended.
_NOTICE_S = 2
# Versions of a checkpoint differ a little in size.
_WHOLE = 0.99


class RemoteWrites:
    def __init__(self) -> None:
        self._open: set[str] = set()
        self._written: set[str] = set()
        self._closed_at: dict[str, float] = {}
        # The files that were being written when the stop began. Later ones come from a program that handles SIGTERM.
        self._interrupted: set[str] | None = None

    def note(self, opened: Collection[str], now: float, is_stopping: bool) -> None:
        was_open, self._open = self._open, set(opened)
        self._written |= self._open
        self._closed_at = {path: at for path, at in self._closed_at.items() if now - at < _NOTICE_S}
        self._closed_at.update(dict.fromkeys(was_open - self._open, now))
        if is_stopping and self._interrupted is None:
            self._interrupted = {*self._open, *self._closed_at}

    def doubtful(self) -> set[str]:
        """The closed files that may be incomplete."""
        return set(self._closed_at if self._interrupted is None else self._interrupted) - self._open

    def looks_cut(self, group: str, files: dict[str, snapshot.Mark], saved: dict[str, Any], is_finished: bool) -> bool:
        """Whether a file is shorter than its backup, or a checkpoint lacks shards that the one before it has."""
        suspects = self.doubtful() if is_finished else self._written
        if any(mark[0] < _WHOLE * saved[path]["size"] for path, mark in files.items() if path in suspects and path in saved):
            return True
        family = family_of(group)
        if family is None or not _servers():
            return False
        earlier = [path for path in saved if group_of(path) != group and family_of(group_of(path)) == family]
        last = group_of(max(earlier, key=lambda path: saved[path]["mtime"], default=""))
        return {path[len(group) :] for path in files} < {path[len(last) :] for path in earlier if group_of(path) == last}

    @property
    def is_stopping(self) -> bool:
        return self._interrupted is not None


def open_in_servers(files: Iterable[tuple[str, str]]) -> dict[str, set[str]]:
    """Takes paths with their places, and returns those that are open for writing, with the pids of all servers.

    sftp-server hides its descriptors in /proc, so the kernel is asked about each file.
    """
    servers = _servers()
    return {path: servers for path, place in files if _is_open(place)} if servers else {}


def _servers() -> set[str]:
    return {pid for pid in os.listdir("/proc") if pid.isdigit() and _is_server(pid)}


def _is_open(place: str) -> bool:
    try:
        return snapshot.is_open(place)
    except OSError:
        # Saving it reports the error.
        return False


def _is_server(pid: str) -> bool:
    try:
        with open(f"/proc/{pid}/comm", "rb") as name:
            return name.read() == b"sftp-server\n"
    except OSError:
        return False
