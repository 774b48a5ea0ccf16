"""The only files that a backup leaves out: new ones that are still open, if nothing else has changed since they were made.

Without them, the files are as they were at an earlier moment. Only the times that the kernel keeps decide this.
"""

from __future__ import annotations

import time
from collections.abc import Iterable

from _swarm_saving.history import History
from _swarm_saving.places import Places, Scan, folders_above, parent_of
from _swarm_saving.writers import birth_ns

# A directory gets its new time just after a file in it is made, which may be in the next tick of the kernel's clock.
_TICK_NS = 10**7


class Rewind:
    def __init__(self, places: Places, history: History, saved: Scan) -> None:
        self._places, self._files, scan = places, history.files, history.scan
        # A program may record its progress by deleting or renaming something, which only its directory shows.
        gone = {*scan.deleted, *(saved.marks.keys() - scan.marks.keys()), *(saved.empty_folders - set(scan.folders or {}))}
        self._shrunk = set(map(parent_of, gone))
        folders = places.marks_of(folders_above({*scan.marks, *gone, *scan.empty_folders}) | scan.empty_folders)
        self._changed_ns = {path: mark.ctime_ns for path, mark in folders.items()}
        for path, file in self._files.items():
            self._changed_ns[path] = time.time_ns() if file.writer and file.writer.is_mapped else file.mark.ctime_ns

    @property
    def last_change_ns(self) -> int:
        return max(self._changed_ns.values(), default=0)

    def without(self, new: Iterable[str], elsewhere_ns: int) -> tuple[set[str], set[str]]:
        """Returns those of the `new` files that can be left out, and their directories that were there before.

        `elsewhere_ns` is the time of the last change on any other member.
        """
        births = {path: self._birth_ns(path) for path in new}
        last_ns = max([elsewhere_ns, *(self._changed_ns[path] for path in self._files.keys() - births.keys())])
        for first in sorted(births, key=births.__getitem__):
            if births[first] >= last_ns and births[first] > elsewhere_ns:
                left_out = {path: born_ns for path, born_ns in births.items() if born_ns >= births[first]}
                later = {path for path, at_ns in self._changed_ns.items() if at_ns >= births[first]} - left_out.keys()
                if all(self._has_only_gained(path, left_out) or self._precedes(path, births[first]) for path in later):
                    return set(left_out), {path for path in folders_above(left_out) if self._birth_ns(path) < last_ns}
            last_ns = max(last_ns, self._changed_ns[first])
        return set(), set()

    def _has_only_gained(self, folder: str, births: dict[str, int]) -> bool:
        """Whether the last change of a directory is that one of these files was made in it."""
        made = (born_ns for path, born_ns in births.items() if path.startswith(f"{folder}/"))
        return folder not in self._shrunk and any(self._changed_ns[folder] <= born_ns + _TICK_NS for born_ns in made)

    def _precedes(self, path: str, born_ns: int) -> bool:
        """Times are coarse, and a loop finishes one output in the same tick in which it makes the next."""
        file = self._files.get(path)
        if file is None or file.writer or file.is_stream or file.is_rewritten or file.mark.ctime_ns != born_ns:
            return False
        own_ns = self._birth_ns(path)
        younger = (other for other, each in self._files.items() if own_ns <= each.mark.ctime_ns and other != path)
        return own_ns < born_ns and not any(own_ns <= self._birth_ns(other) < born_ns for other in younger)

    def _birth_ns(self, path: str) -> int:
        return birth_ns(self._places.place_of(path))
