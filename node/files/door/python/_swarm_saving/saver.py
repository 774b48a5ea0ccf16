"""Saves what the program of a job writes, and fetches it at the start of a later attempt.

It runs beside the program as the job's user. Its input has one line with its settings, then one with `begin` when the
program starts, one with `flush` before the program is stopped, and one with `finish` or `failed` if it has ended and there
is time to save its last files. Each line of its output is a JSON object.

A checkpoint counts once none of its files is open for writing, and it stayed as it was while it was copied. Until then
the one before stays. Files that are rewritten all the time are uploaded from a snapshot.
"""

import io
import json
import os
import select
import shutil
import stat
import sys
import tempfile
import time

# Python itself adds nothing of the job's to its path (`-I`).
sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_files.changes import LAYER, SENT, WORK
from _swarm_saving import index, snapshot
from _swarm_saving.groups import family_of, group_of, is_begun, is_checkpoint, is_log
from _swarm_saving.restore import describe, mark_of, restore, shown
from _swarm_saving.room import fit
from _swarm_saving.watch import SMALL_BYTES, Watch
from swarm import storage

_LOOK_EVERY_S = 0.5
# Looking for changes takes at most this part of a core, but happens at least so often.
_MOST_LOOKING = 0.02
_LONGEST_PAUSE_S = 15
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

    def __init__(self, attempt, member, is_lead, members, max_bytes, places=None, sent=SENT, layer=LAYER, workdir=""):
        self.attempt, self.member, self.is_lead, self.members = attempt, member, is_lead, members
        self.max_bytes = max_bytes
        self.watch = Watch(places or {"work": WORK, "output": os.environ["SWARM_OUTPUT"]}, sent, layer, workdir)
        # What is saved, by path, and how these files looked on this disk when they were copied.
        self.saved, self.marks = {}, {}
        # What this member's list in the storage names. A later attempt begins with a list of what it got.
        self.listed = {} if attempt == 1 else None
        self.listed_at = 0
        self.has_folder = attempt > 1
        # Groups that could not be saved, as they looked then, and when they are tried again.
        self.given_up, self.again_at = {}, 0
        # When the lists of all members are compared again.
        self.compare_at = 0
        self.begun_at = None
        # The change up to which the requester still has to copy the storage.
        self.uncopied = None
        # Whether the storage may have objects that no list names any more.
        self.has_unused = False
        self.has_cleaned = attempt == 1
        self.number = 0
        self.sent_bytes = 0
        # How often in a row each group has changed before it could be copied.
        self.misses = {}
        self.problems = []
        # Called whenever there is a new list, with the number of its files, and of members that have them.
        self.on_listed = lambda files, copies: None

    def restore(self):
        """Brings back what earlier attempts have saved.

        Returns a text that says what that is, '' if there was nothing, and None if nothing of it could be fetched.
        """
        self.saved = index.merge(*index.read_indexes(1, self.attempt - 1))
        self.marks, problems = restore(self.saved, self.watch.place_of)
        self.problems += [f"not fetched from an earlier attempt: {problem}" for problem in problems]
        here = {path: self.saved[path] for path in self.marks}
        return describe(here) if here or not self.saved else None

    def look(self, now, is_last=False, is_urgent=False, has_failed=False):
        """Saves what is ready, and returns whether that was all.

        With `is_last` the program has ended by itself, and with `has_failed` its exit code was not 0. With `is_urgent` it is
        about to be stopped.
        """
        if not self.has_folder:
            # If the storage had nothing at all, the next attempt would ask for it again and again before it starts.
            storage.makedirs("index")
            self.has_folder = True
        self.begun_at = now if self.begun_at is None else self.begun_at
        if now >= self.again_at:
            self.given_up, self.again_at = {}, now + _AGAIN_S
        waiting, ready = self.watch.look(self._is_saved, now, is_last, is_urgent)
        self.problems += [
            f"{shown(path)} is not saved for another attempt while the program keeps it open for writing"
            for path in self.watch.lingering
            if not is_log(path) and self.misses.get(path, 0) >= _MOST_MISSES
        ]
        asks_at = self.sent_bytes
        for group in sorted(ready, key=lambda each: _urgency(each, self.watch.groups[each])):
            if group not in self.watch.groups:
                continue
            # At the end it is the last chance, and the next attempt can still fetch it from this provider.
            if not (is_last or is_urgent) and self.sent_bytes >= asks_at:
                if not self._is_copied() and not self._is_late():
                    break
                # Small groups go together, or one that always changes would never give way to the next.
                asks_at = self.sent_bytes + SMALL_BYTES
            # A program that an error or a signal handler has ended may have closed half a file.
            if has_failed and all(map(self.watch.is_hot, self._new(self.watch.groups[group]))):
                continue
            if self._try(group):
                waiting.remove(group)
                self._list()
        # A snapshot may have found that the program has replaced a checkpoint meanwhile.
        waiting = [group for group in waiting if group in self.watch.groups]
        self.misses = {path: count for path, count in self.misses.items() if count and self._mark_at(path)}
        if all(map(is_log, waiting)):
            self._forget_deleted(now)
        self._list()
        if self.has_unused and self._is_copied():
            self._clean()
        return not waiting

    def _is_saved(self, group, files):
        return self.given_up.get(group) == files or all(self.marks.get(path) == mark for path, mark in files.items())

    def _is_copied(self):
        """Whether what is listed is on a second machine. For a job on one provider that is the requester's.

        Until then nothing more is saved. On a slow line, the next to go is so the checkpoint that is the newest by then.
        """
        if self.uncopied is not None and index.is_copied(self.uncopied):
            self.uncopied = None
        return self.uncopied is None

    def _is_late(self):
        """Whether the copy takes so long that it may never be whole, for example because the requester's disk is full."""
        if time.monotonic() - self.listed_at < _LATE_S:
            return False
        self.problems.append("for half an hour, nothing that the program saves has reached your machine: is its disk full?")
        return True

    def _list(self):
        """Names what is saved in the storage. From then on it counts."""
        if self.saved == self.listed:
            return
        copies, self.uncopied = index.write_index(self.attempt, self.member, self.is_lead, self.saved)
        if copies > 1:
            self.uncopied = None
        self.listed, self.listed_at = dict(self.saved), time.monotonic()
        self.has_unused = True
        self.on_listed(len(self.saved), copies)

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
            is_missed = path not in self.marks if is_saved else self.marks.get(path) != mark
            self.misses[path] = self.misses.get(path, 0) + 1 if is_missed else 0
        stuck = [path for path in files if self.misses[path] >= _MOST_MISSES and group not in self.given_up]
        if stuck and not is_saved:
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
        new = self._new(files)
        fitting, gone, problems = fit(group, new, self.saved, self.max_bytes)
        self.problems += problems
        for other in gone:
            self._drop([path for path in self.saved if group_of(path) == other])
            self.given_up[other] = self.watch.groups.get(other)
        if len(fitting) < len(new):
            self.given_up[group] = self.watch.groups[group]
        # What is copied in vain is deleted later.
        self.has_unused = True
        try:
            entries = {path: self._copy(path, mark, copies.get(path)) for path, mark in fitting.items()}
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
        self.saved.update(entries)
        self.marks.update(fitting)
        self.watch.forget(group, files)
        return True

    def _copy(self, path, mark, copy):
        place = copy or self.watch.place_of(path)
        entry = {"by": [self.attempt, self.member], "size": 0, "mtime": mark[1]}
        if os.path.islink(place):
            return {**entry, "link": os.readlink(place)}
        key = f"files/{self.attempt}-{self.member}-{self.number}"
        self.number += 1
        with _Sized(place, mark[0]) as file:
            storage.put(key, file)
        self.sent_bytes += mark[0]
        return {**entry, "size": mark[0], "key": key, "mode": mark[2] & 0o777}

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
        needed = {group for group in map(group_of, gone) if family_of(group)} if self.members > 1 else set()
        if needed and now >= self.compare_at:
            self.compare_at = now + _COMPARE_EVERY_S
            _, lists = index.read_indexes(self.attempt, self.attempt)
            lists[self.member] = {"files": self.saved}
            savers_at_least = self.members if now - self.begun_at < _SLOW_START_S else 1
            needed = index.unfinished(lists, self.attempt, self.member, savers_at_least)
        self._drop([path for path in gone if group_of(path) not in needed])

    def _clean(self):
        """Deletes objects that no list names any more: this member's own, and at the lead those of earlier attempts."""
        self.has_unused = False
        named = {entry.get("key") for entry in self.saved.values()}
        mine = f"files/{self.attempt}-{self.member}-"
        objects = index.names_below("files")
        unused = [key for key in objects if key.startswith(mine) and key not in named]
        if self.is_lead and not self.has_cleaned:
            _, lists = index.read_indexes(self.attempt, self.attempt)
            # A member without a list may still fetch what the earlier ones name.
            if len(lists) >= self.members:
                self.has_cleaned = True
                named |= {entry.get("key") for each in lists.values() for entry in each["files"].values()}
                unused += [key for key in objects if _attempt_of(key) < self.attempt and key not in named]
                unused += [name for name in index.names_below("index") if _attempt_of(name) < self.attempt]
        for key in unused:
            storage.remove(key)


class _Sized(io.FileIO):
    """Reads as many bytes as the upload announces. Otherwise the storage would wait for the rest of a file that has shrunk."""

    def __init__(self, place, size):
        super().__init__(place)
        self._size = size

    def seek(self, at, whence=os.SEEK_SET):
        return super().seek(self._size + at) if whence == os.SEEK_END else super().seek(at, whence)

    def read(self, most):
        at = self.tell()
        count = min(most, self._size - at)
        data = super().read(count).ljust(count, b"\0")
        super().seek(at + count)
        return data


def _urgency(group, files):
    """The newest checkpoint comes first, and the largest folder last: it may be a data set that the program has fetched."""
    if is_checkpoint(group):
        return 0, -max(mark[1] for mark in files.values())
    return 1, sum(mark[0] for mark in files.values())


def _attempt_of(name):
    """The attempt of an object or a list."""
    return int(name.split("/")[1].split("-")[0])


def say(**event):
    print(json.dumps(event), flush=True)


def next_line(source, seconds):
    """The next line of the input. None if there was none in time, and b'' at its end."""
    return source.readline() if select.select([source], [], [], seconds)[0] else None


def main():
    os.nice(19)
    # `sys.stdin` reads ahead, and `select` does not know of a line that it has read.
    source = io.FileIO(0, closefd=False)
    saver = Saver(**json.loads(source.readline()))
    saver.on_listed = lambda files, copies: say(saved=files, copies=copies)
    if saver.attempt > 1:
        say(restored=saver.restore())
    told = set()
    if source.readline() != b"begin\n":
        return
    line = None
    while True:
        is_last, is_urgent = line in (b"finish\n", b"failed\n"), line == b"flush\n"
        try:
            is_all = saver.look(time.monotonic(), is_last, is_urgent, line == b"failed\n")
            if is_urgent and not is_all:
                # What was seen for the first time counts once it has stayed as it is.
                time.sleep(_LOOK_EVERY_S)
                saver.look(time.monotonic(), is_urgent=True)
        except OSError as error:
            saver.problems.append(f"files are not saved for another attempt: {error}")
        for problem in saver.problems:
            if problem not in told:
                told.add(problem)
                say(problem=problem)
        saver.problems.clear()
        if is_last:
            return say(finished=True)
        if is_urgent:
            say(flushed=True)
        line = next_line(source, min(max(_LOOK_EVERY_S, saver.watch.looked_s / _MOST_LOOKING), _LONGEST_PAUSE_S))
        if line == b"":
            return


if __name__ == "__main__":
    main()
