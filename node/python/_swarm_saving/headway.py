"""Tells newer checkpoints, which count as progress for `--restarts`, from the files that a program writes at each start."""

from __future__ import annotations

import re
import time

from _swarm_saving.groups import group_of, is_checkpoint, is_log, may_be_checkpoint
from _swarm_saving.index import Entry

_NUMBER = re.compile(r"[0-9]+")
# What is written this early may be the initial weights.
_START_NS = 30 * 10**9
# Writes that are closer together may be parts of one.
_REWRITE_NS = 3 * 10**9


class Headway:
    def __init__(self, attempt: int, restored: dict[str, Entry]) -> None:
        self._attempt = attempt
        self._begun_ns = time.time_ns()
        self._before = restored
        self._first_written_ns: dict[str, int] = {}
        # The latest attempt that has saved a newer checkpoint, or 0. One that saved it while it was stopped could not report it.
        self.attempt: int = max((entry["by"][0] for entry in restored.values() if entry.get("newer")), default=0)

    def mark(self, saved: dict[str, Entry], streams: set[str]) -> None:
        """Marks the entries of newer checkpoints, before they are listed."""
        new = {path: entry for path, entry in saved.items() if entry is not self._before.get(path)}
        # Metrics grow in each attempt, also in one that gets no further.
        written = {
            path: entry
            for path, entry in new.items()
            if not (is_log(path) or path.endswith(".jsonl") or path in streams)
        }
        if not written:
            return
        contents = {entry.get("crc") for entry in self._before.values()}
        highest = dict(sorted(filter(None, map(_numbered, self._before))))
        for path, entry in written.items():
            if entry["by"][0] == self._attempt and self._is_newer(path, entry, contents, highest):
                entry["newer"], self.attempt = True, self._attempt
        self._before = saved

    def _is_newer(self, path: str, entry: Entry, contents: set[int | None], highest: dict[str, list[int]]) -> bool:
        is_rewritten = entry["mtime"] - self._first_written_ns.setdefault(path, entry["mtime"]) >= _REWRITE_NS
        has_new_content = entry.get("crc") not in contents
        checkpoint = _numbered(path)
        if is_rewritten or checkpoint is None:
            return is_rewritten and has_new_content
        series, numbers = checkpoint
        if numbers != highest.get(series, numbers):
            return numbers > highest[series]
        return has_new_content and entry["mtime"] - self._begun_ns >= _START_NS


def _numbered(path: str) -> tuple[str, list[int]] | None:
    """The series of a checkpoint and its numbers, such as `out/checkpoint-#` and 20. None for other files."""
    is_folder = is_checkpoint(group_of(path))
    folder, _, name = path.rpartition("/")
    if not may_be_checkpoint(path):
        return None
    if is_folder:
        folder = group_of(path).rpartition("/")[0]
        name = path[len(folder) + 1 :]
    return f"{folder}/{_NUMBER.sub('#', name)}", [int(number) for number in _NUMBER.findall(name)]
