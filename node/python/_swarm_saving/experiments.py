"""Backs up the lead's `~/ray_results`, in the room that all other backups leave.

Ray refuses to resume an experiment whose state names a missing checkpoint. So each experiment is saved as it was at one
moment, and restored completely or not at all.
"""

from __future__ import annotations

import contextlib
import os
import resource
import shutil
import stat
import tempfile
import time
from collections import Counter

from _swarm_files import changes
from _swarm_files.ray_results import NAME
from _swarm_saving import snapshot
from _swarm_saving.groups import group_of, is_checkpoint
from _swarm_saving.restore import mark_of, restore, shown
from _swarm_saving.uploads import Entry, Uploads, spare_keys
from _swarm_saving.watch import SMALL_BYTES

Marks = dict[str, snapshot.Mark]

_EVERY_S = 5
_RETRY_S = 300
_MAX_MISSES = 10
_MAX_FILES = 8_000
# An open file that was emptied less than this time ago is being rewritten.
_REWRITE_NS = 5 * 10**9


class Experiments:
    def __init__(self, folder: str | None, uploads: Uploads, problems: list[str]) -> None:
        """Without a folder, this member only passes on the list of an earlier attempt."""
        self.saved: dict[str, Entry] = {}
        self._folder, self._uploads, self._problems = folder, uploads, problems
        self._marks: Marks = {}
        self._due: dict[str, float] = {}
        self._misses: Counter[str] = Counter()

    def restore(self, saved: dict[str, Entry]) -> dict[str, Entry]:
        """Returns the files that are here now."""
        if self._folder is None:
            self.saved = saved
            return {}
        for experiment in set(map(_experiment_of, saved)):
            files = {path: entry for path, entry in saved.items() if _experiment_of(path) == experiment}
            marks, problems = restore(files, self._place_of)
            if problems:
                shutil.rmtree(self._place_of(experiment), ignore_errors=True)
                self._problems.append(f"{shown(experiment)} is not restored from an earlier attempt: {problems[0]}")
            else:
                self.saved.update(files)
                self._marks.update(marks)
        return self.saved

    def save(self, now: float, is_urgent: bool) -> None:
        names = os.listdir(self._folder) if self._folder and os.path.isdir(self._folder) else []
        experiments = {f"{NAME}/{name}" for name in names} | set(map(_experiment_of, self._marks))
        due = [experiment for experiment in experiments if is_urgent or now >= self._due.get(experiment, 0)]
        if not due:
            return
        # Any member may have deleted objects to make room. A link has none.
        stored = {None, *spare_keys()}
        for experiment in due:
            self._due[experiment] = now + _EVERY_S
            try:
                self._misses[experiment] = 0 if self._save(experiment, stored) else self._misses[experiment] + 1
            except OSError as error:
                self._due[experiment] = now + _RETRY_S
                self._problems.append(f"{shown(experiment)} is not saved for another attempt: {error}")
            if self._misses[experiment] == _MAX_MISSES:
                self._problems.append(f"{shown(experiment)} is not saved for another attempt: it changes too often")

    def _save(self, experiment: str, stored: set[str | None]) -> bool:
        """Returns False if the experiment changed at the wrong moment."""
        known = {path: mark for path, mark in self._marks.items() if _experiment_of(path) == experiment}
        kept = {path: mark for path, mark in known.items() if self.saved[path].get("key") in stored}
        marks = self._find(experiment)
        if marks == kept == known:
            return True
        if len(self.saved) - len(known) + len(marks) > _MAX_FILES:
            raise OSError(f"the limit is {_MAX_FILES} files")
        # Each new file stays open until it is uploaded.
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        with contextlib.ExitStack() as held:
            try:
                sources = {path: self._hold(path, mark, held) for path, mark in marks.items() if kept.get(path) != mark}
            except (FileNotFoundError, BlockingIOError):
                return False
            if self._find(experiment) != marks:
                return False
            entries = {path: self._uploads.put_spare(source, marks[path]) for path, source in sources.items()}
            if any(_has_changed(source, marks[path]) for path, source in sources.items()):
                return False
        for path in known.keys() - marks.keys():
            del self.saved[path], self._marks[path]
        self.saved.update(entries)
        self._marks.update(marks)
        return True

    def _find(self, experiment: str) -> Marks:
        """Leaves out checkpoints that are being written, which the experiment's state does not name yet."""
        place = self._place_of(experiment)
        marks = {f"{experiment}/{path}": mark_of(info) for path, info in changes.changed(place, "", "")}
        if os.path.isfile(place):
            marks[experiment] = mark_of(os.lstat(place))
        new = [path for path, mark in marks.items() if self._marks.get(path) != mark and _is_in_checkpoint(path)]
        begun = {_checkpoint_of(path) for path in new if snapshot.is_open(self._place_of(path))}
        return {path: mark for path, mark in marks.items() if not begun or _checkpoint_of(path) not in begun}

    def _hold(self, path: str, mark: snapshot.Mark, held: contextlib.ExitStack) -> str | int:
        """A descriptor for the file as it is now. Ray deletes checkpoints, and rewrites the rest in place."""
        place, (size, mtime_ns, mode, changed_ns) = self._place_of(path), mark
        if stat.S_ISLNK(mode):
            return place
        if size == 0 and time.time_ns() - changed_ns < _REWRITE_NS and snapshot.is_open(place):
            raise BlockingIOError
        file = held.enter_context(open(place, "rb"))
        if _is_in_checkpoint(path) or size > SMALL_BYTES:
            return file.fileno()
        copy = held.enter_context(tempfile.TemporaryFile(dir=self._folder))
        with file:
            copy.write(file.read(size))
        copy.flush()
        os.utime(copy.fileno(), ns=(mtime_ns, mtime_ns))
        return copy.fileno()

    def _place_of(self, path: str) -> str:
        return f"{self._folder}{path[len(NAME) :]}"


def _experiment_of(path: str) -> str:
    return "/".join(path.split("/")[:2])


def _checkpoint_of(path: str) -> str:
    # The experiment's own name may look like that of a checkpoint.
    return group_of(path[len(_experiment_of(path)) :])


def _is_in_checkpoint(path: str) -> bool:
    return is_checkpoint(_checkpoint_of(path))


def _has_changed(source: str | int, mark: snapshot.Mark) -> bool:
    return isinstance(source, int) and mark_of(os.fstat(source))[:2] != mark[:2]
