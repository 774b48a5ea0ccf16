"""Decides which files of a program are saved, and when.

A checkpoint counts once none of its files is open for writing, and it stayed as it was while it was copied. Until then
the one before stays. Files that are rewritten all the time are uploaded from a snapshot.
"""

import os
import shutil
import stat
import tempfile
import time

from _swarm_files import ray_results
from _swarm_files.changes import LAYER, SENT, WORK
from _swarm_saving import index, snapshot
from _swarm_saving.experiments import Experiments
from _swarm_saving.groups import family_of, group_of, is_begun, is_checkpoint, is_log, is_rng_state
from _swarm_saving.headway import Headway
from _swarm_saving.membership import Membership
from _swarm_saving.ray_data import append_warnings
from _swarm_saving.restore import describe, mark_of, restore, shown
from _swarm_saving.room import fit
from _swarm_saving.uploads import Uploads
from _swarm_saving.watch import SMALL_BYTES, Watch

# What could not be saved is tried again after this time, or when it changes.
_AGAIN_S = 300
# How often the lists of all members are compared while this member keeps a checkpoint for the slower ones.
_COMPARE_EVERY_S = 5
# So long after the beginning, a member that has saved nothing may only have started later. After that it saves nothing at all,
# as most programs save on one member only.
_SLOW_START_S = 120
# A copy to the requester may take long. After this time saving goes on all the same.
_LATE_S = 1800
# A snapshot takes at most this part of the free disk.
_MOST_DISK = 0.25
# Files that changed longer ago need no snapshot.
_RECENT_NS = 10 * 10**9
# After so many tries in vain the log says that a group is not saved.
_MOST_MISSES = 10


class Saver:
    """Saves the files of one member."""

    def __init__(
        self, attempt, member, is_lead, members, max_bytes, places=None, sent=SENT, layer=LAYER, workdir="", resilient=False,
        home="", subdir="", has_older_members=False, leaves_ray_results=False
    ):
        self.attempt, self.member, self.members = attempt, member, members
        self.uploads = Uploads(attempt, member, is_lead, members)
        self.membership = Membership(members)
        self.max_bytes = max_bytes
        # Whether training goes on without lost members.
        self.resilient = resilient
        # They would not take back the room of experiments when they need it.
        self.has_older_members = has_older_members
        self.watch = Watch(places or {"work": WORK, "output": os.environ["SWARM_OUTPUT"]}, sent, layer, workdir, subdir)
        # What is saved, by path, and how these files looked on this disk when they were copied.
        self.saved, self.marks = {}, {}
        # Groups that could not be saved, as they looked then, and when they are tried again.
        self.given_up, self.again_at = {}, 0
        # When the lists of all members are compared again.
        self.compare_at = 0
        self.begun_at = None
        self.headway = None
        # The latest attempt with a newer checkpoint that is on a second machine, or 0.
        self.checkpoint_attempt = 0
        # How often in a row each group has changed before it could be copied.
        self.misses = {}
        self.problems = []
        work = self.watch.places["work"]
        folder = ray_results.folder(self.watch.places.get("output", work), work, workdir, home)
        self.experiments = Experiments(folder if is_lead and not leaves_ray_results else None, self.uploads, self.problems)
        # Called whenever there is a new list, with the number of its files, and of members that have them.
        self.on_listed = lambda files, copies: None
        # Called when `problems` cannot wait for the end of a look.
        self.on_problems = lambda: None

    def restore(self):
        """Brings back what earlier attempts have saved.

        Returns a text that says what that is, '' if there was nothing, and None if nothing of it could be fetched.
        """
        attempt, indexes = index.read_indexes(1, self.attempt - 1)
        self.saved = index.merge(attempt, indexes) if indexes else index.inherited(self.attempt)
        self.marks, problems = restore(self.watch.without_mounted(self.saved), self.watch.place_of)
        self.problems += [f"not restored from an earlier attempt: {problem}" for problem in problems]
        self.problems += append_warnings(self.marks)
        here = {path: self.saved[path] for path in self.marks}
        here.update(self.experiments.restore(index.experiments_of(indexes)))
        return describe(here) if here or not self.saved else None

    def look(self, now, is_last=False, is_urgent=False, has_failed=False):
        """Saves what is ready, and returns whether that was all.

        With `is_last` the program has ended by itself, and with `has_failed` its exit code was not 0. With `is_urgent` it is
        about to be stopped.
        """
        self.uploads.begin()
        self.headway = self.headway or Headway(self.attempt, {**self.saved, **self.experiments.saved})
        self.begun_at = now if self.begun_at is None else self.begun_at
        if now >= self.again_at:
            self.given_up, self.again_at = {}, now + _AGAIN_S
        waiting, ready = self.watch.look(self._is_saved, now, is_last, is_urgent, has_failed)
        if self.watch.misnamed:
            example = shown(self.watch.misnamed)
            self.problems.append(f"files whose names are not UTF-8 are not saved for another attempt, such as {example}")
        if is_urgent:
            # The stop may come before this look has ended. Hot files are open only for moments.
            self._name_open(now, is_urgent, skips_hot=True)
            self.on_problems()
        # Asked first, since a program that always has new files would never leave experiments a turn.
        was_copied = self.uploads.is_copied()
        if was_copied:
            self.checkpoint_attempt = self.headway.attempt
        asks_at = self.uploads.sent_bytes
        for group in sorted(ready, key=lambda each: _urgency(each, self.watch.groups[each])):
            if group not in self.watch.groups or group not in waiting:
                continue
            # At the end it is the last chance, and the next attempt can still fetch it from this provider.
            if not (is_last or is_urgent) and self.uploads.sent_bytes >= asks_at:
                if not self._may_go_on():
                    break
                # Small groups go together, or one that always changes would never give way to the next.
                asks_at = self.uploads.sent_bytes + SMALL_BYTES
            # A program that an error or a signal handler has ended may have closed half a file.
            if has_failed and all(map(self.watch.is_hot, self._new(self.watch.groups[group]))):
                continue
            if self.watch.awaits_members(group, self.saved, now, is_last and not has_failed):
                continue
            marks = dict(self.marks)
            if self._try(group):
                waiting.remove(group)
                if not is_log(group) and self.marks != marks:
                    waiting = self._save_logs(waiting, is_urgent)
                self._list()
        # A snapshot may have found that the program has replaced a checkpoint meanwhile.
        waiting = [group for group in waiting if group in self.watch.groups]
        self._name_open(now, is_urgent)
        self.misses = {path: count for path, count in self.misses.items() if count and self._mark_at(path)}
        if all(map(is_log, waiting)):
            self._forget_deleted(now)
        self._list()
        if self.uploads.has_evicted:
            self.problems.append("~/ray_results is not saved for another attempt: other files need the room")
        has_time = not waiting if is_urgent else is_last or was_copied
        if has_time and not self.has_older_members:
            self.experiments.save(now, is_last or is_urgent)
            self._list()
        self.uploads.clean()
        return not waiting

    def _save_logs(self, waiting: list[str], is_urgent: bool) -> list[str]:
        """Saves logs as they are now, and returns the groups that still wait.

        With a log that is older than its checkpoint, the next attempt would never write the lines in between.
        """
        for log in [group for group, files in self.watch.groups.items() if is_log(group) and group in files]:
            mark = self._mark_at(log)
            if mark is None or log in self.given_up or self.marks.get(log) == mark:
                continue
            if is_urgent or mark[0] <= SMALL_BYTES:
                self.watch.groups[log] = {log: mark}
                if self._save(log, {log: mark}, {}):
                    waiting = [group for group in waiting if group != log]
        return waiting

    def _name_open(self, now, is_urgent, skips_hot=False):
        for path, mark in self.watch.kept_open(now, is_urgent).items():
            if self.marks.get(path) != mark and not (skips_hot and self.watch.is_hot(path)):
                beside = self._new(self.watch.groups.get(group_of(path), {})).keys() - self.watch.opened.keys()
                is_waited_for = self.watch.holds_up_group(path) or (beside and path not in self.watch.lingering)
                whose = "the directory of " if is_waited_for else ""
                self.problems.append(f"{whose}{shown(path)} is not saved for another attempt while that file is open for writing")

    def _is_saved(self, group, files):
        return self.given_up.get(group) == files or all(self.marks.get(path) == mark for path, mark in files.items())

    def _may_go_on(self):
        """Nothing more is saved until the list is on a second machine. On a slow line, the newest checkpoint so goes next."""
        if self.uploads.is_copied():
            return True
        if time.monotonic() - self.uploads.listed_at < _LATE_S:
            return False
        self.problems.append("for half an hour, nothing that the program saves has reached your machine: is its disk full?")
        return True

    def _list(self):
        saved = {**self.saved, **self.experiments.saved}
        self.headway.mark(saved)
        copies = self.uploads.write_list(saved)
        if copies is not None:
            self.on_listed(len(saved), copies)

    def _new(self, files):
        return {path: mark for path, mark in files.items() if self.marks.get(path) != mark}

    def _try(self, group):
        """Saves a group, but for files that are open. Returns whether it is saved now."""
        files = self.watch.groups[group]
        if group in self.watch.restless:
            is_saved = self._save_snapshot(group)
        else:
            closed = {path: mark for path, mark in files.items() if is_log(group) or path not in self.watch.opened}
            is_saved = self._save(group, closed, {})
        for path, mark in files.items():
            is_missed = not is_saved and self.marks.get(path) != mark
            self.misses[path] = self.misses.get(path, 0) + 1 if is_missed else 0
        stuck = [path for path in files if self.misses[path] >= _MOST_MISSES and group not in self.given_up]
        if stuck:
            self.problems.append(f"{shown(min(stuck))} is not saved for another attempt: it changes before it can be copied")
        return is_saved

    def _save_snapshot(self, group):
        watch, paths = self.watch, {}
        beside = os.path.dirname(watch.places.get("output") or watch.places["work"])
        most_bytes = shutil.disk_usage(beside).free * _MOST_DISK / len(watch.groups[group])

        def find():
            files = watch.find_again(group)
            paths.update({watch.place_of(path): path for path in files})
            return {watch.place_of(path): mark for path, mark in files.items()}

        def needs_copy(place, mark):
            size, _, mode, changed_ns = mark
            path = paths[place]
            if path in watch.opened or watch.is_hot(path):
                return stat.S_ISREG(mode) and size <= max(most_bytes, SMALL_BYTES)
            is_recent = self.marks.get(path) != mark and time.time_ns() - changed_ns < _RECENT_NS
            return stat.S_ISREG(mode) and is_recent and size <= SMALL_BYTES

        with tempfile.TemporaryDirectory(prefix=".snapshot-", dir=beside) as folder:
            began = time.process_time()
            taken = snapshot.take(find, needs_copy, set(map(watch.place_of, watch.lingering)), folder)
            watch.looked_s += (time.process_time() - began) / 10
            if taken is None:
                return False
            files = {paths[place]: mark for place, mark in taken.marks.items()}
            copies = {paths[place]: copy for place, copy in taken.copies.items()}
            if not files or any(watch.is_torn(path) and not (taken.went_on and watch.is_hot(path)) for path in self._new(files)):
                return False
            # What was too large for a snapshot may have been opened since the last look.
            if any(snapshot.is_open(watch.place_of(path)) for path in self._new(files) if path not in copies):
                return False
            groups = {}
            for path, mark in files.items():
                groups.setdefault(group_of(path), {})[path] = mark
            family = family_of(group)
            before = watch.groups.pop(group)
            watch.groups = {other: each for other, each in watch.groups.items() if not family or family_of(other) != family}
            kept_open = {path: mark for path, mark in before.items() if path in watch.lingering}
            watch.groups.update({other: {**kept_open, **each} for other, each in groups.items()})
            saved = [not is_begun(other, each) and self._save(other, each, copies) for other, each in groups.items()]
            return all(saved)

    def _save(self, group, files, copies):
        """Uploads files of a group, from their `copies` where there are any. Returns whether they count."""
        # Once this member is lost, later checkpoints would count as incomplete without it. The Trainer does not need it.
        if self.resilient and all(map(is_rng_state, files)):
            self.given_up[group] = self.watch.groups[group]
            return True
        new = self._new(files)
        fitting, gone, problems = fit(group, new, self.saved, self.max_bytes)
        self.problems += problems
        for other in gone:
            self._drop([path for path in self.saved if group_of(path) == other])
            self.given_up[other] = self.watch.groups.get(other)
        if len(fitting) < len(new):
            self.given_up[group] = self.watch.groups[group]
        try:
            places = {path: copies.get(path) or self.watch.place_of(path) for path in fitting}
            entries = {path: self.uploads.put(places[path], mark) for path, mark in fitting.items()}
        except FileNotFoundError:
            return False
        except OSError as error:
            self.problems.append(f"{shown(min(fitting))} is not saved for another attempt: {error}")
            self.given_up[group] = self.watch.groups[group]
            return False
        # After a snapshot the program may also have deleted files that were saved before.
        checked = [path for path in (fitting if copies else files) if path not in copies and not is_log(group)]
        changed = [path for path in checked if self._mark_at(path) != files[path]]
        for path in changed:
            self.watch.heat(path)
        if changed:
            return False
        if is_checkpoint(group) and fitting:
            self._drop([path for path in self.saved if group_of(path) == group and path not in files])
        self.membership.mark(group, entries, self.saved)
        self.saved.update(entries)
        self.marks.update(fitting)
        self.watch.forget(group, files)
        return True

    def _mark_at(self, path):
        try:
            return mark_of(os.lstat(self.watch.place_of(path)))
        except (FileNotFoundError, NotADirectoryError):
            return None

    def _drop(self, paths):
        for path in paths:
            del self.saved[path]
            self.marks.pop(path, None)

    def _forget_deleted(self, now):
        """Files that the program has deleted, such as old checkpoints, go once everything newer is saved."""
        here = {path for files in self.watch.groups.values() for path in files}
        # What could not be fetched from an earlier attempt has no mark. It stays.
        gone = [path for path in self.marks if path not in here]
        needed = {group for group in map(group_of, gone) if family_of(group)} if self.membership.has_had_others() else set()
        if needed and now >= self.compare_at:
            self.compare_at = now + _COMPARE_EVERY_S
            _, lists = index.read_indexes(self.attempt, self.attempt)
            lists[self.member] = {"files": self.saved}
            savers_at_least = self.members if now - self.begun_at < _SLOW_START_S else 1
            needed = index.unfinished(lists, self.attempt, self.member, savers_at_least)
        self._drop([path for path in gone if group_of(path) not in needed])


def _urgency(group, files):
    """The newest checkpoint comes first, and the largest folder last: it may be a data set that the program has fetched."""
    if is_checkpoint(group):
        return 0, -max(mark[1] for mark in files.values())
    return 1, sum(mark[0] for mark in files.values())
