"""What one member has in the job's storage: an object for each saved file, and the list that names them."""

from __future__ import annotations

import contextlib
import io
import os
import time
import zlib
from http import HTTPStatus
from typing import Any

from _swarm_root import unplaced
from _swarm_saving import index
from swarm import storage

Entry = dict[str, Any]

# Ends the keys of objects that any member deletes when it needs their room.
_SPARE = "-spare"


class Uploads:
    def __init__(self, attempt: int, member: int, is_lead: bool, members: int) -> None:
        self._attempt, self._member, self._is_lead, self._members = attempt, member, is_lead, members
        # A later attempt begins with a list of what it got.
        self._listed: dict[str, Entry] | None = {} if attempt == 1 else None
        self._has_folder = attempt > 1
        # The change up to which the requester still has to copy the storage.
        self._uncopied: int | None = None
        # Whether the storage may have objects that no list names any more.
        self._has_unused = False
        self._has_cleaned = attempt == 1
        self.has_evicted = False
        self.listed_at = 0.0
        self.count = self.sent_bytes = 0

    def begin(self) -> None:
        """If the storage had nothing at all, the next attempt would ask for it again and again before it starts."""
        if not self._has_folder:
            storage.makedirs("index")
            self._has_folder = True

    def put(self, place: str, mark: tuple[int, ...]) -> Entry:
        """Uploads a file, and returns its entry for the list."""
        try:
            return self._put(place, mark)
        except storage.StorageError as error:
            spare = spare_keys() if error._status == HTTPStatus.INSUFFICIENT_STORAGE else []
            if not spare:
                raise
        for key in spare:
            with contextlib.suppress(FileNotFoundError):
                storage.remove(key)
        self.has_evicted = True
        return self._put(place, mark)

    def put_spare(self, source: str | int, mark: tuple[int, ...]) -> Entry:
        """Like `put`, for a file or descriptor that must not take the room of another file."""
        return self._put(source, mark, _SPARE)

    def _put(self, place: str | int, mark: tuple[int, ...], suffix: str = "") -> Entry:
        size, mtime, mode, _ = mark
        entry = {"by": [self._attempt, self._member], "size": 0, "mtime": mtime}
        if isinstance(place, str) and os.path.islink(place):
            return {**entry, "link": unplaced(os.readlink(place))}
        key = f"files/{self._attempt}-{self._member}-{self.count}{suffix}"
        self.count += 1
        self._has_unused = True
        with _Sized(place, size) as file:
            storage.put(key, file)
        self.sent_bytes += size
        return {**entry, "size": size, "key": key, "mode": mode & 0o777, "crc": file.crc}

    def write_list(self, saved: dict[str, Entry]) -> int | None:
        """From now on these files count. Returns how many members have them, or None if they were listed already."""
        if saved == self._listed:
            return None
        copies, uncopied = index.write_index(self._attempt, self._member, self._is_lead, saved)
        self._uncopied = None if copies > 1 else uncopied
        self._listed, self.listed_at = dict(saved), time.monotonic()
        self._has_unused = True
        return copies

    def is_copied(self) -> bool:
        """Whether what is listed is on a second machine. For a job on one provider that is the requester's."""
        if self._uncopied is not None and index.is_copied(self._uncopied):
            self._uncopied = None
        return self._uncopied is None

    def clean(self) -> None:
        """Deletes objects that no list names any more: this member's own, and at the lead those of earlier attempts."""
        if self._listed is None or not self._has_unused or not self.is_copied():
            return
        self._has_unused = False
        named = {entry.get("key") for entry in self._listed.values()}
        mine = f"files/{self._attempt}-{self._member}-"
        objects = index.names_below("files")
        unused = [key for key in objects if key.startswith(mine) and key not in named]
        if self._is_lead and not self._has_cleaned:
            _, lists = index.read_indexes(self._attempt, self._attempt)
            # A member without a list may still fetch what the earlier ones name.
            if len(lists) >= self._members:
                self._has_cleaned = True
                named |= {entry.get("key") for each in lists.values() for entry in each["files"].values()}
                unused += [key for key in objects if _attempt_of(key) < self._attempt and key not in named]
                unused += [name for name in index.names_below("index") if _attempt_of(name) < self._attempt]
        for key in unused:
            storage.remove(key)


def spare_keys() -> list[str]:
    return [key for key in index.names_below("files") if key.endswith(_SPARE)]


class _Sized(io.FileIO):
    """Reads as many bytes as the upload announces. Otherwise the storage would wait for the rest of a file that has shrunk."""

    def __init__(self, place: str | int, size: int) -> None:
        super().__init__(place, closefd=isinstance(place, str))
        self._size = size
        self.crc = 0

    def seek(self, at: int, whence: int = os.SEEK_SET) -> int:
        return super().seek(self._size + at) if whence == os.SEEK_END else super().seek(at, whence)

    def read(self, most: int | None = -1) -> bytes:
        at = self.tell()
        count = self._size - at if most is None or most < 0 else min(most, self._size - at)
        data = super().read(count).ljust(count, b"\0")
        super().seek(at + count)
        self.crc = zlib.crc32(data, self.crc if at else 0)
        return data


def _attempt_of(name: str) -> int:
    """The attempt of an object or a list."""
    return int(name.split("/")[1].split("-")[0])
