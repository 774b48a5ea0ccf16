"""Uploads a snapshot whole. Only older checkpoints are left out if the storage has no room for them."""

from __future__ import annotations

import enum
import errno
import time
from collections import Counter
from http import HTTPStatus
from typing import NamedTuple

from _swarm_saving import index
from _swarm_saving.groups import family_of, group_of, is_log, may_be_checkpoint, without_numbers
from _swarm_saving.index import Entry, is_experiment, parts_of
from _swarm_saving.member import Member
from _swarm_saving.places import Mark, shown
from _swarm_saving.snapshot import SMALL_BYTES, Snapshot
from _swarm_saving.uploads import PACK, SPARE, Uploads
from swarm import storage

MAX_FILES = 200_000
# The storage takes 20,000 objects, of all members and of two backups.
_MAX_JOB_OBJECTS, _CHECKPOINT_OBJECTS = 9_000, 200
# Each object takes round trips and disk syncs, so only the first small files get their own.
_FEW_OBJECTS, _PACKED_BYTES = 200, 1 << 20
# The shares of the storage above which a file is bulky, and that lists may take.
_BULKY, _FOR_LISTS = 0.1, 0.01
_RETRY_S = 300


class Rank(enum.IntEnum):
    CHECKPOINT = enum.auto()
    OTHER = enum.auto()
    OLDER_CHECKPOINT = enum.auto()


class Batch(NamedTuple):
    """Files that get room together: a checkpoint, an experiment, a large file, or the rest of a directory."""

    rank: Rank
    size: int
    name: str
    paths: list[str]


def whole_of(path: str) -> str | None:
    """The checkpoint or experiment that is worthless without this file. Ray cannot resume a part of an experiment."""
    if is_experiment(path):
        return "/".join(path.split("/")[:2])
    return group_of(path) if family_of(group_of(path)) and not is_log(path) else None


class Room:
    def __init__(self, member: Member, uploads: Uploads) -> None:
        self._max_bytes, self._uploads = member.max_bytes, uploads
        self._max_objects = _MAX_JOB_OBJECTS // member.size
        # When each older checkpoint that had no room is tried again.
        self._retry_at: dict[str, float] = {}

    def fill(self, snapshot: Snapshot, marks: dict[str, Mark], saved: dict[str, Entry]) -> dict[str, Entry]:
        """Returns the files that are stored. Raises OSError if the `saved` ones have to stay instead."""
        uploads = self._uploads
        batches = self._batches(marks)
        earlier = self._stored_batches(saved)
        listed: list[Batch] = []
        count = 0
        for batch in batches:
            if count + len(batch.paths) > MAX_FILES:
                self._leave_out(batch, f"the limit is {MAX_FILES} files")
                continue
            listed.append(batch)
            count += len(batch.paths)
            try:
                self._put(batch, snapshot, saved, earlier)
            except OSError as error:
                if isinstance(error, storage.StorageError) and not _is_full(error):
                    raise
                self._leave_out(batch, error.strerror or str(error))
        try:
            uploads.flush()
        except storage.StorageError as error:
            if not _is_full(error):
                raise
        files: dict[str, Entry] = {}
        for batch in listed:
            stored = [path for path in batch.paths if uploads.has(path, marks[path])]
            if len(stored) == len(batch.paths) or whole_of(batch.paths[0]) is None:
                files.update({path: uploads.entries[path] for path in stored})
            if len(stored) < len(batch.paths) and batch.rank != Rank.OLDER_CHECKPOINT:
                self._leave_out(batch, "the storage is full")
        return files

    def older_checkpoints(self, saved: dict[str, Entry]) -> set[str]:
        return {path for each in self._stored_batches(saved) if each.rank == Rank.OLDER_CHECKPOINT for path in each.paths}

    def _stored_batches(self, saved: dict[str, Entry]) -> list[Batch]:
        return self._batches({path: Mark(entry["size"], entry["mtime"], 0, 0) for path, entry in saved.items()})

    def _put(self, batch: Batch, snapshot: Snapshot, saved: dict[str, Entry], earlier: list[Batch]) -> None:
        uploads = self._uploads
        new = [path for path in batch.paths if not uploads.has(path, snapshot.marks[path])]
        if not new or (batch.rank == Rank.OLDER_CHECKPOINT and time.monotonic() < self._retry_at.get(batch.name, 0)):
            return
        prefixes = {path: uploads.prefix_of(path, snapshot) for path in new}
        new_bytes = sum(snapshot.marks[path].size - prefix.size for path, prefix in prefixes.items())
        lacking_bytes = new_bytes - (self._max_bytes * (1 - _FOR_LISTS) - uploads.used_bytes)
        if lacking_bytes > 0 and not self._evict(batch, lacking_bytes, saved, earlier):
            free = _gb(max(0, new_bytes - lacking_bytes))
            raise OSError(
                errno.ENOSPC,
                f"it has {_gb(new_bytes)}, and of the {_gb(self._max_bytes)} for saved files {free} are free (see --max-saved)",
            )
        batch_suffix = self._suffix_for(batch, len(new))
        for path in new:
            # A file that is rewritten keeps its own object. In packs, its old versions would stay with the other files.
            suffix = "" if batch_suffix == PACK and "key" in saved.get(path, {}) else batch_suffix
            try:
                uploads.put(path, snapshot, prefixes[path], suffix)
            except storage.StorageError as error:
                # The members share the storage, and its disk may be smaller than its limit.
                if not _is_full(error) or suffix == SPARE:
                    raise
                if not self._evict(batch, new_bytes, saved, earlier):
                    uploads.remove([key for key in index.sizes_below("files") if key.endswith(SPARE)])
                uploads.put(path, snapshot, prefixes[path], suffix)

    def _suffix_for(self, batch: Batch, count: int) -> str:
        is_resumed_from = batch.rank == Rank.CHECKPOINT
        is_small = batch.size < _PACKED_BYTES * len(batch.paths)
        max_objects = _FEW_OBJECTS if is_small else self._max_objects
        if len(self._uploads.sizes) + count > max_objects + is_resumed_from * _CHECKPOINT_OBJECTS:
            return PACK
        return SPARE if batch.rank == Rank.OLDER_CHECKPOINT and batch.size > _BULKY * self._max_bytes else ""

    def _evict(self, batch: Batch, lacking_bytes: float, saved: dict[str, Entry], earlier: list[Batch]) -> bool:
        """Takes room from older checkpoints of the last backup, if they have enough."""
        victims = []
        keys: set[str] = set()
        # A pack stays while any other file is in it.
        users: Counter[str] | None = None
        for other in reversed(earlier):
            if lacking_bytes <= 0 or self._order(other) <= self._order(batch):
                break
            if other.rank == Rank.OLDER_CHECKPOINT and other.name != batch.name:
                users = users or Counter(key for entry in saved.values() for key, _, _ in parts_of(entry))
                used = [key for path in other.paths for key, _, _ in parts_of(saved[path])]
                users.subtract(used)
                more = {key for key in used if users[key] == 0}
                lacking_bytes -= sum(self._uploads.sizes.get(key, 0) for key in more)
                keys |= more
                victims.append(other)
        if lacking_bytes > 0:
            return False
        self._uploads.remove(keys)
        for victim in victims:
            self._leave_out(victim, "other files need the room")
        return True

    def _leave_out(self, batch: Batch, reason: str) -> None:
        """Progress that is saved without its data would make the next attempt skip work."""
        if batch.rank != Rank.OLDER_CHECKPOINT:
            name = shown(batch.name if "/" in batch.name else min(batch.paths))
            raise OSError(f"{name} does not fit, so the last backup stays: {reason}")
        self._retry_at[batch.name] = time.monotonic() + _RETRY_S

    def _batches(self, marks: dict[str, Mark]) -> list[Batch]:
        """In the order of their importance."""
        large_bytes = min(SMALL_BYTES, _BULKY * self._max_bytes)
        named: dict[str, list[str]] = {}
        for path in sorted(marks, key=lambda each: -marks[each].mtime_ns):
            is_alone = marks[path].size > large_bytes or may_be_checkpoint(path) or is_log(path)
            named.setdefault(whole_of(path) or (path if is_alone else path.rpartition("/")[0]), []).append(path)
        batches = []
        series: dict[str, int] = {}
        for name, paths in named.items():
            rank, time_ns = Rank.OTHER, marks[paths[0]].mtime_ns
            if not is_experiment(name) and may_be_checkpoint(paths[0]):
                is_newest = series.setdefault(_series_of(name), time_ns) == time_ns
                rank = Rank.CHECKPOINT if is_newest else Rank.OLDER_CHECKPOINT
            batches.append(Batch(rank, sum(marks[path].size for path in paths), name, paths))
        return sorted(batches, key=self._order)

    def _order(self, batch: Batch) -> tuple[int, int]:
        """Older checkpoints stay in the order of their age."""
        return batch.rank, 0 if batch.rank == Rank.OLDER_CHECKPOINT else batch.size


def _series_of(name: str) -> str:
    """Only the last name is numbered by time. Directories above it may be those of trials."""
    folder, _, last = name.rpartition("/")
    return f"{folder}/{without_numbers(last)}"


def _is_full(error: storage.StorageError) -> bool:
    return error._status == HTTPStatus.INSUFFICIENT_STORAGE


def _gb(size: float) -> str:
    return f"{size / 1e9:.1f} GB"
