"""Chooses the moment of a backup. Any moment is as good as `kill -9`; these heuristics avoid a half-written checkpoint.

They leave out only a file that is still open from its first write, and only if no progress was saved since it was
opened. That equals a moment at which its writer had not begun.
"""

from __future__ import annotations

import enum
import math
import os
import time
from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import Any, Callable, NamedTuple

from _swarm_saving.groups import group_of, is_checkpoint, is_weights, may_be_checkpoint
from _swarm_saving.history import LOG, File, History, Write
from _swarm_saving.places import Mark, shown
from _swarm_saving.shards import Shards
from _swarm_saving.writers import birth_ns

# How long a backup waits for an obstacle to pass, before it is taken all the same.
BRIEFLY, LONG, FOREVER = 4.0, 60.0, math.inf
_URGENTLY = 1.5
# A program closes one file of a checkpoint before it opens the next.
_CALM_S = 0.5
# The node reports within this time that a signal has killed the program.
_CALM_AT_STOP_S = 1.0
# A file that has been open for this long is not just being replaced.
_KEPT_OPEN_S = 2.0
# Versions of a checkpoint differ a little in size.
_WHOLE = 0.99

Report = dict[str, Any]


class Phase(str, enum.Enum):
    """The state of this member's program."""

    RUNNING = "running"
    STOPPING = "stopping"
    # All processes have had SIGTERM from outside, as from Slurm.
    SIGNALED = "signaled"
    EXITED = "exited"
    FAILED = "failed"
    KILLED = "killed"


class Obstacle(NamedTuple):
    patience_s: float
    reason: str


class Verdict(NamedTuple):
    obstacle: Obstacle | None
    # The files that the backup does without.
    unfinished: set[str]


class Moments:
    def __init__(self, history: History, shards: Shards, place_of: Callable[[str], str]) -> None:
        self.phase = Phase.RUNNING
        self._history, self._shards, self._place_of = history, shards, place_of
        # How long the next backup has waited, by the patience of its obstacles.
        self._waited_s: defaultdict[float, float] = defaultdict(float)
        self._judged_at: float | None = None
        # The shapes of outputs that take a while to write. A stop may close them half written.
        self._slow_shapes: set[str] = set()

    def report(self, changed: Collection[str]) -> Report:
        """What the other members need to know. It has ages instead of times, since their clocks differ."""
        now_ns = time.time_ns()
        writes = [write._replace(at_ns=write.at_ns - now_ns) for write in self._history.latest_writes()]
        return {"writes": writes, "checkpoints": self._shards.report(self._history.files, changed)}

    def judge(self, now: float, saved: dict[str, Mark], own: Report, others: list[Report], is_urgent: bool) -> Verdict:
        changed = {path: file for path, file in self._history.files.items() if file.mark != saved.get(path)}
        now_ns = time.time_ns()
        writes = self._history.latest_writes()
        writes += [Write(now_ns + at_ns, *rest) for report in others for at_ns, *rest in report["writes"]]
        unfinished: set[str] = set()
        begun = self._shards.begun([each["checkpoints"] for each in (own, *others)], self.phase == Phase.EXITED)
        obstacles = [
            *self._first_writes(now, changed, writes, unfinished),
            *self._rewrites(now, changed, writes),
            *self._closed_files({path: file for path, file in changed.items() if path not in unfinished}, saved),
            *(Obstacle(LONG, f"{shown(group)} is incomplete") for group in begun),
        ]
        if self.phase == Phase.SIGNALED and changed:
            obstacles.append(Obstacle(FOREVER, "the program has had SIGTERM"))
        return Verdict(self._unless_outwaited(now, obstacles, is_urgent), unfinished)

    def end_wait(self) -> None:
        self._waited_s.clear()
        self._judged_at = None

    def accept(self, unfinished: set[str]) -> None:
        """Called for a moment that is saved. An open file that is in one backup must be in all later ones."""
        self._shards.accept()
        for path, file in self._history.files.items():
            file.is_stream |= file.writer is not None and path not in unfinished

    def _unless_outwaited(self, now: float, obstacles: list[Obstacle], is_urgent: bool) -> Obstacle | None:
        since, self._judged_at = self._judged_at, now
        worst = max(obstacles, default=None)
        if worst is None:
            self._waited_s.pop(LONG, None)
            return None
        self._waited_s[worst.patience_s] += 0 if since is None else now - since
        patience_s = _URGENTLY if is_urgent and worst.patience_s == BRIEFLY else worst.patience_s
        return worst if self._waited_s[worst.patience_s] < patience_s else None

    def _first_writes(
        self, now: float, changed: dict[str, File], writes: list[Write], unfinished: set[str]
    ) -> Iterator[Obstacle]:
        """Adds each such file either to `unfinished`, or to `writes`, since it may be the progress of a younger one."""
        history = self._history
        births = [
            (file.writer.born_ns if file.writer else birth_ns(self._place_of(path)), path)
            for path, file in changed.items()
            if not file.is_rewritten and (file.is_unfinished or self._may_be_cut_off(file))
        ]
        closed = (
            {(history.series_of(each), each.stem) for each in history.files.values() if each.was_closed}
            if births
            else set()
        )
        loops = {series for series, _ in closed}
        for born_ns, path in sorted(births):
            file, series = changed[path], history.series_of(changed[path])
            # The other outputs of its loop are no progress, and neither is `7.json` beside `7.wav`.
            later = {
                write.shape
                for write in writes
                if write.at_ns >= born_ns
                and write.series != series
                and (write.stem == file.stem or (series, write.stem) not in closed)
            }
            if self.phase == Phase.RUNNING and not may_be_checkpoint(path):
                self._slow_shapes.add(file.shape)
            if later - {LOG, file.shape} and not is_weights(path):
                writes.append(history.write_of(file))
                if may_be_checkpoint(path):
                    yield _open(LONG, path)
                elif series in loops or now - file.opened_at < _KEPT_OPEN_S:
                    yield _open(BRIEFLY, path)
            else:
                unfinished.add(path)
                yield _open(_patience_for_unfinished(path, series in loops, later), path)

    def _may_be_cut_off(self, file: File) -> bool:
        return (
            self.phase not in (Phase.RUNNING, Phase.EXITED) and file.shape in self._slow_shapes and not file.is_stream
        )

    def _rewrites(self, now: float, changed: dict[str, File], writes: list[Write]) -> Iterator[Obstacle]:
        """An existing file that is open again counts only if the program keeps it open, and goes on."""
        for path, file in changed.items():
            if file.is_rewritten and file.is_unfinished:
                has_progress = any(write.at_ns >= file.opened_ns and write.shape != LOG for write in writes)
                is_kept_open = now - file.opened_at >= (
                    LONG if file.was_closed or may_be_checkpoint(path) else _KEPT_OPEN_S
                )
                if is_weights(path) or not (has_progress and is_kept_open):
                    yield _open(FOREVER, path)

    def _closed_files(self, changed: dict[str, File], saved: dict[str, Mark]) -> Iterator[Obstacle]:
        closed = {path: file for path, file in changed.items() if file.writer is None and not file.is_stream}
        rests = {shape: self._history.rests_s(shape) for shape in {file.shape for file in closed.values()}}
        for path, file in closed.items():
            rest_s, longest_rest_s = rests[file.shape]
            if self.phase == Phase.KILLED:
                patience_s = FOREVER
            elif self.phase == Phase.FAILED:
                # An exception closes a file wherever it is.
                has_shrunk = path in saved and file.mark.size < _WHOLE * saved[path].size
                patience_s = FOREVER if has_shrunk and (is_weights(path) or longest_rest_s < BRIEFLY) else 0
            elif self.phase == Phase.EXITED:
                patience_s = 0
            elif file.pids and may_be_checkpoint(path) and not any(os.path.exists(f"/proc/{pid}") for pid in file.pids):
                # Its writer may have been killed.
                patience_s = LONG
            elif self.phase == Phase.STOPPING:
                patience_s = FOREVER if rest_s < _CALM_AT_STOP_S else 0
            else:
                patience_s = BRIEFLY if rest_s < min(_CALM_S, longest_rest_s / 2) else 0
            if patience_s:
                yield Obstacle(patience_s, f"{shown(path)} may be incomplete")


def _patience_for_unfinished(path: str, is_in_loop: bool, later_shapes: set[str]) -> float:
    if is_checkpoint(group_of(path)):
        return FOREVER
    if is_weights(path):
        return LONG if is_in_loop else FOREVER
    # It is unknown whether those writes were progress.
    if later_shapes - ({LOG} if is_in_loop else set()):
        return FOREVER
    return LONG if may_be_checkpoint(path) else BRIEFLY


def _open(patience_s: float, path: str) -> Obstacle:
    return Obstacle(patience_s, f"{shown(path)} is open for writing")
