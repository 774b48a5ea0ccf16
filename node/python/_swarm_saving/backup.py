"""One member's part of the job's backup: what it got from the last attempt, and what it has committed since."""

from __future__ import annotations

import dataclasses
import heapq
import io
import time
from typing import Any, Callable

from _swarm_files import restored
from _swarm_saving import index, room, separate
from _swarm_saving.groups import family_of, group_of, is_rng_state, top_of
from _swarm_saving.headway import Headway
from _swarm_saving.history import File
from _swarm_saving.index import FIRST_ADDED, Entry, MemberList, version_of
from _swarm_saving.member import Member
from _swarm_saving.merge import any_beside, inheritance
from _swarm_saving.places import Folder, Mark, Places, Scan
from _swarm_saving.restore import describe, remove, restore, restore_modes
from _swarm_saving.snapshot import Snapshot
from _swarm_saving.uploads import Uploads
from swarm import storage

_MAX_OBSOLETE = 200
# Until then, a member that has saved nothing may only have started later. Most programs save on one member only.
_SLOW_START_S = 120
# A copy to the requester may take long. After this time saving goes on all the same.
_LATE_S = 1800


class Backup:
    def __init__(self, member: Member, places: Places, warn: Callable[[str], None]) -> None:
        self._member, self._places, self._warn = member, places, warn
        self.uploads = Uploads(member)
        self.listed = self._inherited = MemberList(member.is_lead, {})
        self.restored = Scan({}, [])
        # How many members saved what was restored.
        self.earlier_size = 0
        # The latest attempt with a newer checkpoint that is on a second machine, or 0.
        self.checkpoint_attempt = 0
        self._headway = Headway(member.attempt, {})
        # The objects of each list that may be the committed one, on this machine or on a second.
        self._needed: set[str] = set()
        # A worker's latest list, and the object that has it.
        self._offered = self._written = b""
        self._offered_key = ""
        # The change up to which the requester still has to copy the storage.
        self._uncopied: int | None = None
        self._committed_at = self._begun_at = time.monotonic()
        self._is_settled = True
        # What any member has reported from `obsolete`.
        self.obsolete_versions: set[str] = set()
        # How much of the restored files was replaced or obsolete at the last commit, and at the last cleanup.
        self._outdated, self._cleaned_for = 0, -1

    def restore(self) -> str:
        """Returns a text that says what was restored, or '' if nothing was saved. Raises OSError if any part fails."""
        places = self._places
        inherited, self.earlier_size = inheritance(self._member)
        wanted = {path: entry for path, entry in inherited.files.items() if places.is_here(path)}
        for path in filter(places.is_here, inherited.deleted):
            remove(places.place_of(path))
        folders = {path: Folder(*folder) for path, folder in inherited.folders.items() if places.is_here(path)}
        # The lead of a running attempt deletes objects as it goes.
        marks = restore(wanted, folders, places.place_of, may_lack=self._member.number >= FIRST_ADDED)
        restore_modes({path: inherited.modes[path] for path in inherited.modes.keys() - marks.keys()}, places.place_of)
        here = {path: wanted[path] for path in marks}
        self.listed = self._inherited = inherited
        self.restored = places.scan()._replace(marks=marks)
        self.uploads.entries, self.uploads.marks = dict(here), dict(marks)
        self._needed = inherited.keys()
        self._headway = Headway(self._member.attempt, inherited.files)
        self._record()
        return describe(here)

    def _record(self) -> None:
        """Tells the packer of the result what was restored, and what is missing."""
        places, inherited = self._places, self._inherited
        files = [
            (
                places.place_of(path),
                self._version_of(path),
                mark.ctime_ns,
                mark.size,
                inherited.files[path].get("crc"),
            )
            for path, mark in self.restored.marks.items()
        ]
        missing = [
            (path, top_of(path), places.place_of(path) if places.is_here(path) and not is_lasting else "")
            for path, is_lasting in inherited.left_out.items()
        ]
        torn = {self._version_of(path): kind for path in self.restored.marks if (kind := inherited.files[path].get("open"))}
        restored.record(places.scratch, files, missing, torn, self._member.size > 1 or bool(self._member.peer))

    def note_written(self, marks: dict[str, Mark]) -> None:
        """A file that the last backup lacked is not missing once it is written again, or its directory is emptied."""
        left_out = self._inherited.left_out
        if not left_out:
            return
        gone = self.restored.marks.keys() - marks.keys()
        emptied = set(map(any_beside, gone)) - set(map(any_beside, self.restored.marks.keys() - gone))
        self._inherited.left_out = {
            path: is_lasting
            for path, is_lasting in left_out.items()
            if path not in emptied and (is_lasting or path not in marks)
        }
        if self._inherited.left_out != left_out:
            self._record()

    def obsolete(self, marks: dict[str, Mark]) -> list[str]:
        """The largest restored versions that this member has replaced. Copies must not keep them stored."""
        paths = [path for path, mark in self.restored.marks.items() if marks.get(path) != mark]
        largest = heapq.nlargest(_MAX_OBSOLETE, paths, key=lambda path: self.restored.marks[path].size)
        return [self._version_of(path) for path in largest] if self._member.peer else []

    def _version_of(self, path: str) -> str:
        return version_of(path, self._inherited.files[path])

    def store(self, snapshot: Snapshot, scan: Scan, written: dict[str, File], open_files: dict[str, str]) -> MemberList:
        """Uploads the files. They count once the list is committed."""
        member, inherited, marks = self._member, self._inherited, dict(snapshot.marks)
        open_files = dict(open_files)
        replaced = []
        for path, mark in self.restored.marks.items():
            if marks.get(path) != mark:
                replaced.append(self._version_of(path))
            elif self._version_of(path) in self.obsolete_versions:
                del marks[path]
            elif "open" in inherited.files[path]:
                open_files[path] = inherited.files[path]["open"]
        self.uploads.refresh(self._needed)
        try:
            files = room.fill(member, self.uploads, snapshot, marks)
        finally:
            self.uploads.keep_only(marks)
        for key, values in ("twin", scan.twins or {}), ("open", open_files):
            for path, entry in files.items():
                entry.pop(key, None)
                if path in values:
                    entry[key] = values[path]
        if member.saves_separately:
            files = self._for_separate_moments(files)
        self._headway.mark(files, {path for path, file in written.items() if file.is_stream})
        # A restart with such a file can be wrong, whatever the program then writes.
        torn = dict.fromkeys(snapshot.unchecked - self.uploads.unchanged, True)
        left_out, folders = {**inherited.left_out, **torn}, scan.folders or {}
        listed = MemberList(member.is_lead, files, bool(member.peer), scan.deleted, replaced, left_out, folders={**folders})
        listed.modes = scan.modes or {}
        self._needed |= listed.keys()
        # From here on, it is unknown until `commit` which list counts, so nothing may be cleaned up.
        self._is_settled = True
        return listed

    def _for_separate_moments(self, files: dict[str, Entry]) -> dict[str, Entry]:
        member = self._member
        # The lead may be lost before it has listed what only it holds.
        files = {
            **{path: entry for path, entry in self._inherited.files.items() if not self._places.is_here(path)},
            **files,
        }
        # Once this member is lost, later checkpoints would count as incomplete without it. The Trainer does not need it.
        if member.is_resilient:
            complete = {group_of(path) for path in files if not is_rng_state(path)}
            files = {path: entry for path, entry in files.items() if group_of(path) in complete}
        groups = set(map(group_of, files))
        gone = {
            path: entry
            for path, entry in self.listed.files.items()
            if family_of(group_of(path)) and group_of(path) not in groups
        }
        if not gone:
            return files
        _, lists = index.read_lists(member.attempt, member.attempt)
        lists[member.number] = MemberList(member.is_lead, {**gone, **files})
        savers_at_least = member.size if time.monotonic() - self._begun_at < _SLOW_START_S else 1
        needed = separate.unfinished(lists, member.attempt, member.number, savers_at_least)
        return {**{path: entry for path, entry in gone.items() if group_of(path) in needed}, **files}

    def offer(self, listed: MemberList) -> dict[str, Any]:
        """Stores a worker's list, and returns how the lead's list names it."""
        text = index.encode(listed)
        if text != self._offered:
            self._offered_key, self._offered = self.uploads.put_object(io.BytesIO(text))[0], text
        self._needed.add(self._offered_key)
        return {"member": self._member.number, "peer": self._member.peer, "key": self._offered_key}

    def with_others(self, listed: MemberList, present: list[dict[str, Any]], drained: list[str]) -> MemberList:
        """The lead's list. It keeps the last list of each lost worker, unless the lead has collected its files."""
        numbers = {other["member"] for other in present}
        absent = [other for other in self.listed.others if other["member"] not in numbers]
        lost = [{**other, "lost": True} for other in absent if other.get("lost") or other["peer"] not in drained]
        return dataclasses.replace(listed, others=present + lost)

    def commit(self, listed: MemberList) -> int:
        """Writes this member's list. Returns how many members have it, or 0 if it is unchanged."""
        text, copies = index.encode(listed), 0
        if text != self._written:
            copies, changes = index.write(self._member.attempt, self._member.number, text)
            self._uncopied = None if copies > 1 else changes
        self.listed, self._written, self._committed_at, self._is_settled = listed, text, time.monotonic(), False
        self._outdated = len(listed.replaced) + len(self.obsolete_versions)
        return copies

    def settle(self) -> bool:
        """Cleans up once the last list is on a second machine. Returns whether the next backup may begin.

        On a slow link, the newest checkpoint so goes next.
        """
        if self._is_settled:
            return True
        if self._uncopied is None or index.is_copied(self._uncopied):
            self.checkpoint_attempt = self._headway.attempt
        elif time.monotonic() - self._committed_at < _LATE_S:
            return False
        else:
            self._warn("for half an hour, nothing that the program saves has reached your machine: is its disk full?")
        self._needed = self.listed.keys() | {self._offered_key}
        self.uploads.refresh(self._needed)
        if self._member.is_lead and self._member.attempt > 1 and self._cleaned_for != self._outdated:
            self._remove_earlier_attempts()
        self._is_settled = True
        return True

    def _remove_earlier_attempts(self) -> None:
        attempt = self._member.attempt
        _, lists = index.read_lists(attempt, attempt)
        # A member without a list may still fetch what the earlier ones name.
        if self._member.saves_separately and len(lists) < self._member.size:
            return
        self._cleaned_for = self._outdated
        named = {key for each in lists.values() for key in each.keys()}
        for folder in ("index", "activity", "files"):
            for key in index.sizes_below(folder).keys() - named:
                if int(key.split("/")[1].split("-")[0]) < attempt:
                    storage.remove(key)
