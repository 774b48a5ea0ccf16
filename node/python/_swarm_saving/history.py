"""Follows how a program writes its files, from one scan to the next. The first scan may come long after its start."""

from __future__ import annotations

import time
from collections import deque
from dataclasses import dataclass, field

from _swarm_saving.groups import is_log, is_rng_state, shape_of
from _swarm_saving.places import Mark, Scan
from _swarm_saving.writers import Writer

# The rests between writes are remembered for this long, and are known after the second time.
_RESTS_KEPT_S, _RESTS_KNOWN_S = 20, 2
# A worker is still adding files for this long after its last one, or for twice its longest break.
_ACTIVE_S = 30
_MAX_ACTIVE = 100


@dataclass
class File:
    """A file that this attempt has written."""

    mark: Mark
    shape: str
    is_log: bool
    # When this version was first seen.
    seen_at: float
    # Whether an earlier version was restored, or was seen closed.
    is_rewritten: bool
    was_closed: bool = False
    # Whether it is worth saving at any length, as a file that is appended to.
    is_stream: bool = False
    writer: Writer | None = None
    opened_at: float = 0
    # The processes that were last seen to write it.
    pids: set[str] = field(default_factory=set)

    @property
    def is_unfinished(self) -> bool:
        return self.writer is not None and not self.is_stream


class History:
    def __init__(self, restored: Scan) -> None:
        self.files: dict[str, File] = {}
        self._restored = self.scan = restored
        # For each shape: how long its files had been at rest at each recent scan.
        self._rests: dict[str, deque[tuple[float, float]]] = {}

    def note(self, now: float, scan: Scan, writers: dict[str, Writer]) -> None:
        self.scan = scan
        written = {path: mark for path, mark in scan.marks.items() if mark != self._restored.marks.get(path)}
        self.files = {path: self._follow(now, path, mark, writers.get(path)) for path, mark in written.items()}
        self._note_rests(now)

    def _follow(self, now: float, path: str, mark: Mark, writer: Writer | None) -> File:
        file = self.files.get(path) or File(mark, shape_of(path), is_log(path), now, path in self._restored.marks)
        if mark != file.mark:
            file.is_rewritten |= file.was_closed
            file.mark, file.seen_at = mark, now
            if file.writer is None:
                file.pids, file.is_stream = set(), False
        if writer is not None:
            if file.writer is None:
                file.opened_at = now
            file.is_stream |= writer.is_stream
            file.pids = writer.pids
        file.is_stream |= file.is_log
        file.was_closed |= writer is None
        file.writer = writer
        return file

    def _note_rests(self, now: float) -> None:
        now_ns = time.time_ns()
        rests: dict[str, float] = {}
        for file in self.files.values():
            if file.writer is None and not file.is_stream:
                rest_s = max((now_ns - file.mark.ctime_ns) / 1e9, now - file.seen_at)
                rests[file.shape] = min(rest_s, rests.get(file.shape, rest_s))
        self._rests = {shape: self._rests.get(shape, deque()) for shape in {file.shape for file in self.files.values()}}
        for shape, rest_s in rests.items():
            samples = self._rests[shape]
            samples.append((now, rest_s))
            while len(samples) > 1 and samples[1][0] < now - _RESTS_KEPT_S:
                samples.popleft()

    def rests_s(self, shape: str) -> tuple[float, float]:
        """How long the closed files of a shape have been at rest, and their longest recent rest."""
        samples = self._rests[shape]
        is_known = samples[-1][0] - samples[0][0] >= _RESTS_KNOWN_S
        return samples[-1][1], max(rest_s for _, rest_s in samples) if is_known else float("inf")

    def is_blank(self) -> bool:
        """Whether this attempt has written nothing here that a restart needs, like most ranks of a training."""
        has_deleted = self.scan.deleted != self._restored.deleted
        return not has_deleted and all(file.is_log or is_rng_state(path) for path, file in self.files.items())

    def activity(self, saved: dict[str, Mark]) -> dict[str, bool]:
        """The oldest file of each shape that is still being added to or not `saved`, and whether it grows or is rewritten itself."""
        by_shape: dict[str, list[tuple[float, str]]] = {}
        for path, file in self.files.items():
            if not (file.is_log or file.is_unfinished):
                by_shape.setdefault(file.shape, []).append((file.mark.ctime_ns / 1e9, path))
        active = {}
        for files in by_shape.values():
            times = sorted(at for at, _ in files)
            longest_break_s = max((later - at for at, later in zip(times, times[1:])), default=0)
            changing = [path for _, path in files if self.files[path].is_rewritten or self.files[path].writer]
            is_open = any(self.files[path].writer for path in changing)
            is_unsaved = any(self.files[path].mark != saved.get(path) for _, path in files)
            if is_open or is_unsaved or time.time() - times[-1] <= max(_ACTIVE_S, 2 * longest_break_s):
                active[min(changing, default=min(files)[1])] = bool(changing)
        return dict(sorted(active.items())[:_MAX_ACTIVE])
