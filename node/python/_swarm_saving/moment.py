"""Chooses the moment of a backup. Any moment is as good as `kill -9`; these heuristics avoid half-written files."""

from __future__ import annotations

import enum
import math
import os
import time
from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

from _swarm_saving.groups import family_of, group_of, is_checkpoint, is_weights, may_be_checkpoint
from _swarm_saving.history import File, History
from _swarm_saving.index import LINES, TORN
from _swarm_saving.places import Mark, Places, Scan, shown
from _swarm_saving.rewind import Rewind
from _swarm_saving.shards import Shards
from _swarm_saving.writers import birth_ns, ends_with_line

# How long a backup waits for an obstacle to pass, before it is taken all the same.
BRIEFLY, LONG, VERY_LONG, FOREVER = 4.0, 60.0, 600.0, math.inf
_URGENTLY = 1.5
# A program closes one file of a checkpoint before it opens the next.
_CALM_S = 0.5
# The node reports within this time that a signal has killed the program.
_CALM_AT_STOP_S = 1.0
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
    # The files that the backup does without, and those of their directories that it has.
    left_out: set[str]
    folders: set[str]
    # The files that it has although they are open, as `LINES` or `TORN`.
    open_files: dict[str, str]


class Moments:
    def __init__(self, history: History, shards: Shards, places: Places) -> None:
        self.phase = Phase.RUNNING
        self._history, self._shards, self._places = history, shards, places
        # How long the next backup has waited, by the patience of its obstacles.
        self._waited_s: defaultdict[float, float] = defaultdict(float)
        self._judged_at: float | None = None
        # The shapes of outputs that take a while to write. A stop may close them half written.
        self._slow_shapes: set[str] = set()
        self.saved_open: set[str] = set()

    def report(self, saved: Scan, changed: Collection[str]) -> Report:
        """What the other members need to know. It has ages instead of times, since their clocks differ."""
        self._rewind = Rewind(self._places, self._history, saved)
        return {
            "quiet_ns": time.time_ns() - self._rewind.last_change_ns,
            "checkpoints": self._shards.report(self._history.files, changed),
        }

    def has_finished_files(self) -> bool:
        """Whether a file that the last backup has as open is closed now."""
        return not all(self._is_open(path) for path in self.saved_open & self._history.files.keys())

    def judge(self, now: float, saved: Scan, own: Report, others: list[Report], is_urgent: bool) -> Verdict:
        files = self._history.files
        changed = {path: file for path, file in files.items() if file.mark != saved.marks.get(path)}
        kinds = {
            path: LINES if ends_with_line(self._places.place_of(path), file.mark.size) else TORN
            for path, file in files.items()
            if (path in changed or path in self.saved_open) and self._is_open(path)
        }
        unfinished = [path for path in kinds if path in changed and not files[path].is_stream]
        young = {path for path in unfinished if self._open_s(now, path) < LONG}
        # A file that stays open for long may be all the progress that there is.
        new = [
            path
            for path in unfinished
            if not (path in saved.marks or files[path].is_rewritten)
            and (path in young or (kinds[path] == TORN and self._open_s(now, path) < VERY_LONG))
        ]
        if self.phase == Phase.RUNNING:
            self._slow_shapes.update(files[path].shape for path in new if not may_be_checkpoint(path))
        elsewhere_ns = max((time.time_ns() - report["quiet_ns"] for report in others), default=0)
        left_out, folders = self._rewind.without(new, elsewhere_ns)
        begun = self._shards.begun([each["checkpoints"] for each in (own, *others)], self.phase == Phase.EXITED)
        begun += filter(family_of, self._history.scan.empty_folders - saved.empty_folders)
        risky = {path for path in young - left_out if kinds[path] == TORN or files[path].was_closed}
        obstacles = [
            *(_open(path, path in left_out, path in risky) for path in unfinished),
            *self._closed_files({path: file for path, file in changed.items() if path not in left_out}, saved.marks),
            *(Obstacle(LONG, f"{shown(group)} is incomplete") for group in begun),
        ]
        if self.phase == Phase.SIGNALED and changed:
            obstacles.append(Obstacle(FOREVER, "the program has had SIGTERM"))
        open_files = {path: kind for path, kind in kinds.items() if path not in left_out}
        return Verdict(self._unless_outwaited(now, obstacles, is_urgent), left_out, folders, open_files)

    def end_wait(self) -> None:
        self._waited_s.clear()
        self._judged_at = None

    def accept(self, verdict: Verdict) -> None:
        """Called for a moment that is saved. No later one waits for a file that was open in it."""
        self._shards.accept()
        self.saved_open = set(verdict.open_files)
        for path in self.saved_open:
            self._history.files[path].is_stream = True

    def _unless_outwaited(self, now: float, obstacles: list[Obstacle], is_urgent: bool) -> Obstacle | None:
        since, self._judged_at = self._judged_at, now
        worst = max(obstacles, default=None)
        if worst is None:
            self._waited_s.pop(LONG, None)
            return None
        self._waited_s[worst.patience_s] += 0 if since is None else now - since
        patience_s = _URGENTLY if is_urgent and worst.patience_s == BRIEFLY else worst.patience_s
        return worst if self._waited_s[worst.patience_s] < patience_s else None

    def _is_open(self, path: str) -> bool:
        """A file that the program's stop may have cut off counts as open."""
        file = self._history.files[path]
        if file.writer is not None:
            return not file.writer.is_always_whole
        is_slow = file.shape in self._slow_shapes and not file.is_rewritten
        return self.phase not in (Phase.RUNNING, Phase.EXITED) and (is_slow or path in self.saved_open)

    def _open_s(self, now: float, path: str) -> float:
        file = self._history.files[path]
        age_s = 0 if file.is_rewritten else time.time() - birth_ns(self._places.place_of(path)) / 1e9
        return max(age_s, now - file.opened_at if file.writer else 0)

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


def _open(path: str, is_left_out: bool, is_risky: bool) -> Obstacle:
    if is_checkpoint(group_of(path)) or (is_weights(path) and not is_left_out):
        patience_s = VERY_LONG
    elif may_be_checkpoint(path) or is_risky:
        patience_s = LONG
    else:
        patience_s = BRIEFLY
    return Obstacle(patience_s, f"{shown(path)} is open for writing")
