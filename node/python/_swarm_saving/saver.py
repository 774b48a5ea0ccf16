"""Takes a backup of all members' files at one moment, or none.

Each member scans its files, waits until all have done so, and scans again. If nothing has changed for any of them, the
files were like that when they met. If that keeps failing, the members whose files change pause their programs for it.
A member that meets nobody lets its files grow meanwhile, and saves them with the lengths of one instant.
"""

from __future__ import annotations

import contextlib
import os
import random
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, NamedTuple

from _swarm_saving import index
from _swarm_saving.backup import Backup
from _swarm_saving.barrier import FIRST_STEP, Abandoned, Barrier, Gone
from _swarm_saving.checksums import Checksums
from _swarm_saving.groups import is_log
from _swarm_saving.history import History
from _swarm_saving.member import Member
from _swarm_saving.moment import Moments, Phase, Verdict
from _swarm_saving.pause import Pauses
from _swarm_saving.places import Places, Scan, shown
from _swarm_saving.shards import Shards
from _swarm_saving.snapshot import Changed, Growing, Snapshot
from _swarm_saving.writers import find_writers, write_back_mappings
from swarm import storage

LOOK_EVERY_S, RETRY_S = 0.5, 0.1
# Scanning and uploading take at most these shares of a core, but a scan happens at least so often.
_SCAN_SHARE, _UPLOAD_SHARE, _LONGEST_REST_S = 0.02, 0.2, 15
# The share of the time that a default backup takes at most. Workers send theirs over the links that the job uses.
_DEFAULT_SHARE = 0.1
_LOGS_EVERY_S = 30
_WARN_AFTER_S = 90
# The saver of a default backup starts when the first one is due.
_WARN_OF_FIRST_S = 15
_MISSES_BEFORE_PAUSE = 2
# Two writes within one tick of the kernel's clock give a file the same time.
_TICK_S = 0.01
# How long a member waits for the scans and for the uploads of the others.
_SCAN_WAIT_S, _UPLOAD_WAIT_S = 120, 6 * 3600
GONE, LATE = "a member of the job has left", "a member of the job takes no part"
_CHANGING = "they keep changing"


class Capture(NamedTuple):
    scan: Scan
    verdict: Verdict
    # Why this moment is not saved, or ''.
    obstacle: str


class Saver:
    def __init__(
        self, member: Member, places: Places, warn: Callable[[str], None], on_saved: Callable[[int, int], None]
    ) -> None:
        """`on_saved` gets the number of this member's files, and of the members that have them."""
        self._member, self._places, self._warn, self._on_saved = member, places, warn, on_saved
        self.backup = Backup(member, places, warn)
        self.restored = self.backup.restore() if member.attempt > 1 else ""
        self.barrier = Barrier(member.peer)
        self._saved = self.backup.restored
        self._history = History(self._saved)
        has_same_shards = self.backup.earlier_size == member.size and not member.saves_separately
        self._shards = Shards(self._saved.marks if has_same_shards else {}, not member.saves_separately)
        self.moments = Moments(self._history, self._shards, places)
        self._pauses = Pauses()
        # Only this thread yields to the program: a pause must not wait for a core.
        self._uploader = ThreadPoolExecutor(1, initializer=os.nice, initargs=(19,))
        self._failures: Counter[str] = Counter()
        self._checksums = Checksums(places)
        self._mapped: set[str] = set()
        self._activity: dict[str, bool] = {}
        # How often files have changed within the moment since the last backup, on any member and on this one.
        self._misses = self._own_misses = 0
        self._saved_size = 0 if member.attempt > 1 else member.size
        self._saved_at = self._up_to_date_at = time.monotonic()
        self._has_folder = member.attempt > 1
        self._upload_cpu_s = self.due_at = self._rests_until = 0.0
        # Why the backup is behind, or ''.
        self.obstacle = ""
        self.is_stopping = False
        # Whether another member's program may still save something at its stop.
        self.awaits_others = False

    def look(self, now: float, is_urgent: bool = False) -> None:
        """Takes a backup if all members are ready for one, and anything has changed."""
        try:
            states = self._meet(now, is_urgent)
            is_urgent = any(state["is_urgent"] for state in states)
            if self.obstacle == GONE:
                self.obstacle = LATE
            if not is_urgent and not all(state["is_due"] for state in states):
                return
            began_s, self._upload_cpu_s = time.thread_time(), 0.0
            try:
                self.obstacle = self._back_up(now, states, is_urgent)
            finally:
                busy_s = (time.thread_time() - began_s) / _SCAN_SHARE + self._upload_cpu_s / _UPLOAD_SHARE
                # A fixed interval could meet a program at the same point of its loop each time.
                rest_s = max(busy_s, RETRY_S if self.obstacle else LOOK_EVERY_S) * random.uniform(0.7, 1)
                self.due_at = max(now + min(rest_s, _LONGEST_REST_S), self._rests_until)
        except Abandoned as error:
            self.obstacle = GONE if isinstance(error, Gone) else LATE
            self.moments.end_wait()
        except Changed as error:
            self.obstacle = f"{shown(error.args[0])} changes before it can be copied"
        except OSError as error:
            self.obstacle = str(error)
            self.warn_of_obstacle()
        if not self.obstacle or not self._history.files:
            self._up_to_date_at = max(now, time.monotonic())
        elif now - self._up_to_date_at >= (_WARN_OF_FIRST_S if self._lacks_default_backup() else _WARN_AFTER_S):
            self._up_to_date_at = now
            self.warn_of_obstacle()

    def warn_of_obstacle(self) -> None:
        if not self._lacks_default_backup():
            return self._warn(f"the newest files are not saved for another attempt: {self.obstacle}")
        advice = "; with --min-nodes, the program is paused for one" if self.obstacle == _CHANGING else ""
        return self._warn(f"the job's files have no backup yet: {self.obstacle}{advice}")

    def _lacks_default_backup(self) -> bool:
        return bool(self._member.every_s) and not self.backup.listed.files

    def _meet(self, now: float, is_urgent: bool) -> list[dict[str, Any]]:
        # If the storage had nothing at all, the next attempt would ask for it again and again before it starts.
        if not self._has_folder:
            storage.makedirs("index")
            self._has_folder = True
        is_settled = self.backup.settle()
        if not is_settled or now < self._rests_until:
            self._up_to_date_at = now
        member = self._member
        is_running = (member.is_lead or member.is_per_node) and self.moments.phase in (
            Phase.RUNNING,
            Phase.STOPPING,
            Phase.SIGNALED,
        )
        state = {
            "number": member.number,
            "is_urgent": is_urgent,
            "is_due": is_settled and now >= self.due_at,
            "may_pause": self._pauses.is_allowed(),
            "may_save": is_running and self.is_stopping,
        }
        states = self.barrier.meet(FIRST_STEP, state, wait_s=0)
        self.awaits_others = any(each["may_save"] and each["number"] != member.number for each in states)
        return states

    def _back_up(self, now: float, states: list[dict[str, Any]], is_urgent: bool) -> str:
        """Returns why there is no new backup, or '' if the latest is up to date."""
        size = len(states) if self._member.peer else self._member.size
        if size < self._saved_size:
            self._shards.forget()
        may_pause = self._misses >= _MISSES_BEFORE_PAUSE and (is_urgent or all(state["may_pause"] for state in states))
        # A signal for a stopped process may reach any of its threads.
        pauses = may_pause and not self._member.every_s and self._own_misses > 0 and self.moments.phase == Phase.RUNNING
        with Snapshot(self._places, self._failures, self._checksums) as snapshot:
            with self._pauses.pause() if pauses else contextlib.nullcontext():
                capture = self._capture(now, snapshot, is_urgent, pauses, size != self._saved_size)
            self._report_activity()
            if capture is None:
                self._misses = self._own_misses = 0
                self.moments.end_wait()
                return ""
            self._own_misses += capture.obstacle == _CHANGING
            obstacles = set(filter(None, self.barrier.meet("held", capture.obstacle, _SCAN_WAIT_S)))
            if obstacles:
                # No pause helps against the other obstacles.
                self._misses = (
                    self._misses + 1 if obstacles == {_CHANGING} else min(self._misses, _MISSES_BEFORE_PAUSE - 1)
                )
                return min(obstacles)
            self.moments.end_wait()
            self._commit(self._uploader.submit(self._store, snapshot, capture).result())
        if self._member.every_s:
            self._rests_until = now + max(self._member.every_s, (time.monotonic() - now) / _DEFAULT_SHARE)
        self.moments.accept(capture.verdict)
        self._saved, self._saved_size, self._saved_at = capture.scan._replace(marks=snapshot.marks), size, now
        self._misses = self._own_misses = 0
        return ""

    def _capture(
        self, now: float, snapshot: Snapshot, is_urgent: bool, is_paused: bool, is_resized: bool
    ) -> Capture | None:
        """Returns None if no member has anything new."""
        phase, saved = self.moments.phase, self._saved
        self._places.closes.begin_backup()
        scan = self._scan()
        scanned_at = time.monotonic()
        changed = {path: mark for path, mark in scan.marks.items() if saved.marks.get(path) != mark}
        was_open = (self.moments.saved_open | self._mapped) & scan.marks.keys()
        writers = find_writers(self._places, {**changed, **{path: scan.marks[path] for path in was_open}})
        if twins := scan.twins:
            of_first = {twins[path]: writer for path, writer in writers.items() if path in twins}
            writers.update({path: of_first[first] for path, first in twins.items() if first in of_first})
        appended = {path for path in writers.keys() & changed.keys() if writers[path].only_grows}
        growing = Growing(self._places, set() if self._member.peer else appended, self._checksums)
        scan.marks.update(growing.marks)
        changed.update(growing.marks)
        # A file that was finished since the scan must not look as if it was closed first and rewritten later.
        closed = self._places.marks_of(changed.keys() - writers.keys())
        self._history.note(now, scan._replace(marks={**scan.marks, **closed}), writers)
        self.backup.note_written(scan.marks)
        are_logs_due = is_urgent or now - self._saved_at >= _LOGS_EVERY_S
        has_changes = any(are_logs_due or not is_log(path) for path in changed) or (are_logs_due and bool(self._mapped))
        has_changes |= self.moments.has_finished_files()
        has_deletions = scan.deleted != saved.deleted or not saved.marks.keys() <= scan.marks.keys()
        has_other_folders = scan.empty_folders != saved.empty_folders or (are_logs_due and scan.modes != saved.modes)
        own = {
            **self.moments.report(saved, changed),
            "number": self._member.number,
            "is_new": has_changes or has_deletions or is_resized or has_other_folders,
            "is_blank": not self._member.is_lead and self._history.is_blank(),
            "obsolete": self.backup.obsolete(scan.marks),
        }
        reports = self.barrier.meet("scanned", own, _SCAN_WAIT_S)
        if not any(report["is_new"] for report in reports):
            return None
        self.backup.obsolete_versions.update(version for report in reports for version in report["obsolete"])
        others = [report for report in reports if report["number"] != own["number"]]
        verdict = self.moments.judge(now, saved, own, others, is_urgent)
        if verdict.obstacle is not None:
            return Capture(scan, verdict, verdict.obstacle.reason)
        if not is_paused:
            time.sleep(max(0, scanned_at + _TICK_S - time.monotonic()))
        uploads = self.backup.uploads
        was_mapped, self._mapped = (
            self._mapped,
            {path for path, writer in writers.items() if writer.is_mapped} & scan.marks.keys(),
        )
        for path in was_mapped | self._mapped:
            uploads.marks.pop(path, None)
        marks = {path: mark for path, mark in scan.marks.items() if path not in verdict.left_out}
        with contextlib.suppress(Changed):
            snapshot.hold(marks, [path for path, mark in marks.items() if uploads.marks.get(path) != mark], writers)
            again = self._scan()
            again.marks.update(growing.grown(again.marks))
            # It does not matter how an unfinished file goes on.
            is_same = {path: mark for path, mark in again.marks.items() if path not in verdict.left_out} == marks
            is_same &= again.empty_folders == scan.empty_folders and again.modes == scan.modes
            if is_same and again.deleted == scan.deleted and self.moments.phase == phase:
                return Capture(scan, verdict, "")
        return Capture(scan, verdict, _CHANGING)

    def _scan(self) -> Scan:
        if self._member.shared:
            write_back_mappings(self._places)
        try:
            return self._places.scan()
        except (FileNotFoundError, NotADirectoryError):
            return self._places.scan()

    def _report_activity(self) -> None:
        """Only a Ray job goes on without a worker's files."""
        member = self._member
        if (
            not (member.is_lead or member.is_per_node)
            and (activity := self._history.activity(self._saved.marks)) != self._activity
        ):
            index.write_activity(member.attempt, member.number, activity)
            self._activity = activity

    def _store(self, snapshot: Snapshot, capture: Capture) -> index.MemberList:
        scan, verdict, _ = capture
        folders = {
            path: folder._replace(is_empty=folder.is_empty or path in verdict.folders)
            for path, folder in (scan.folders or {}).items()
        }
        began_s = time.thread_time()
        try:
            snapshot.copy_restless()
            return self.backup.store(snapshot, scan._replace(folders=folders), self._history.files, verdict.open_files)
        finally:
            self._upload_cpu_s = time.thread_time() - began_s

    def _commit(self, listed: index.MemberList) -> None:
        backup, barrier = self.backup, self.barrier
        if self._member.is_lead or not self._member.peer:
            others = list(filter(None, barrier.meet("stored", None, _UPLOAD_WAIT_S)))
            copies = backup.commit(backup.with_others(listed, others, barrier.drained))
            with contextlib.suppress(Abandoned):
                barrier.meet("committed", copies)
        else:
            barrier.meet("stored", backup.offer(listed), _UPLOAD_WAIT_S)
            copies = max(barrier.meet("committed", 0, _UPLOAD_WAIT_S))
            # The requester reads this copy of the list if this worker is lost.
            backup.commit(listed)
        if copies:
            self._on_saved(len(listed.files), copies)
