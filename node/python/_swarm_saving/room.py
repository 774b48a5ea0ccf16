"""Uploads a snapshot whole. Progress that was saved without its data would make the next attempt skip work."""

from __future__ import annotations

from http import HTTPStatus

from _swarm_saving.index import Entry
from _swarm_saving.member import Member
from _swarm_saving.places import Mark, shown
from _swarm_saving.snapshot import Snapshot
from _swarm_saving.uploads import Uploads
from swarm import storage

MAX_FILES = 200_000
# The storage takes 20,000 objects, of all members and of two backups.
_MAX_JOB_OBJECTS = 9_000
# Each object takes round trips and disk syncs, so only the first small files get their own.
_FEW_OBJECTS, _PACKED_BYTES = 200, 1 << 20
# The share of the storage that lists may take.
_FOR_LISTS = 0.01
# With their holes, files may be so many times larger than the limit, as in a result.
_MAX_SPARSE_RATIO = 8


def fill(member: Member, uploads: Uploads, snapshot: Snapshot, marks: dict[str, Mark]) -> dict[str, Entry]:
    """Returns the stored files. Raises OSError if any does not fit, so that the last backup stays."""
    if len(marks) > MAX_FILES:
        raise OSError(f"there are more than {MAX_FILES} files, so the last backup stays")
    # The largest come first, since they are the likeliest to fail.
    new = sorted((path for path in marks if not uploads.has(path, marks[path])), key=lambda path: -marks[path].size)
    objects = len(uploads.sizes) + len(new)
    free_bytes = member.max_bytes * (1 - _FOR_LISTS) - uploads.used_bytes
    path = ""
    try:
        prefixes = {}
        for path in new:
            prefixes[path] = uploads.prefix_of(path, snapshot)
        new_bytes = sum(snapshot.data_bytes(each) - prefix.size for each, prefix in prefixes.items())
        if new and new_bytes > free_bytes:
            path, free = new[0], f"{_gb(max(0, free_bytes))} of {_gb(member.max_bytes)}"
            raise OSError(f"the new files have {_gb(new_bytes)}, and {free} are free (see --max-saved)")
        if new and (length := sum(mark.size for mark in marks.values())) > _MAX_SPARSE_RATIO * member.max_bytes:
            path = max(marks, key=lambda each: marks[each].size)
            raise OSError(f"with their holes, the files have {_gb(length)} (see --max-saved)")
        for path in new:
            most = _FEW_OBJECTS if marks[path].size < _PACKED_BYTES else _MAX_JOB_OBJECTS // member.size
            # A file that is rewritten keeps its own object. In packs, its old versions would stay with the other files.
            uploads.put(path, snapshot, prefixes[path], objects > most and "key" not in uploads.entries.get(path, {}))
        uploads.flush()
    except OSError as error:
        if isinstance(error, storage.StorageError) and error._status != HTTPStatus.INSUFFICIENT_STORAGE:
            raise
        raise OSError(f"{shown(path)} does not fit, so the last backup stays: {error.strerror or error}") from error
    return {path: uploads.entries[path] for path in marks}


def _gb(size: float) -> str:
    return f"{size / 1e9:.1f} GB"
