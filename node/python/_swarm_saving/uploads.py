"""The objects that hold one member's files in the job's storage.

Usually a file has an object of its own. A file that grows gets one more for its new bytes. Small files share packs once
there are many.
"""

from __future__ import annotations

import contextlib
import io
import os
import zlib
from collections import Counter
from collections.abc import Iterable
from typing import BinaryIO, NamedTuple, cast

from _swarm_root import unplaced
from _swarm_saving import index
from _swarm_saving.checksums import Read, crc_of
from _swarm_saving.index import Entry, Part, parts_of
from _swarm_saving.member import Member
from _swarm_saving.places import Mark
from _swarm_saving.snapshot import SMALL_BYTES, Snapshot
from _swarm_saving.sparse import without_holes
from swarm import storage

# The end of the key of an object with several files.
PACK = "-pack"
# Beyond these numbers, small parts and packs are merged.
_MAX_PARTS, _MAX_SMALL_PACKS = 32, 100
# Sending so few bytes again costs less than keeping one more object.
_WHOLE_BYTES = 64 << 10


class Prefix(NamedTuple):
    """The beginning of a file that is stored already."""

    parts: list[Part]
    size: int
    crc: int


class Uploads:
    def __init__(self, member: Member) -> None:
        self._member = member
        self._own = f"files/{member.attempt}-{member.number}-"
        self._count = 0
        # The latest upload of each file. It outlasts a backup that fails, so that the next one has less to do.
        self.entries: dict[str, Entry] = {}
        self.marks: dict[str, Mark] = {}
        # The sizes of the objects that this member uses.
        self.sizes: dict[str, int] = {}
        self.used_bytes = self.sent_bytes = 0
        # The files that had the same content in their last two uploads.
        self.unchanged: set[str] = set()
        self._stale: set[str] = set()
        self._by_time: dict[tuple[int, int], Entry] = {}
        self._pack, self._pack_key = bytearray(), self._next_key(PACK)

    def refresh(self, needed: set[str]) -> None:
        """Deletes this member's objects that neither an upload uses nor are `needed`, and finds out which others exist."""
        live: Counter[str] = Counter()
        for entry in self.entries.values():
            for key, _, size in parts_of(entry):
                live[key] += size
        stored = index.sizes_below("files")
        self.sizes = {key: size for key, size in stored.items() if key in live or key in needed}
        self.used_bytes = sum(self.sizes.values())
        self.remove(key for key in stored if key.startswith(self._own) and key not in self.sizes)
        small = [key for key, size in live.most_common() if key.endswith(PACK) and size < SMALL_BYTES / 4]
        self._stale = set(small[len(small) // 2 :]) if len(small) > _MAX_SMALL_PACKS else set()
        self._by_time = {(entry["size"], entry["mtime"]): entry for entry in self.entries.values()}

    def keep_only(self, paths: Iterable[str]) -> None:
        self.entries = {path: self.entries[path] for path in paths if path in self.entries}
        self.unchanged &= self.entries.keys()
        self.marks = {path: mark for path, mark in self.marks.items() if path in self.entries}

    def remove(self, keys: Iterable[str]) -> None:
        for key in keys:
            self.used_bytes -= self.sizes.pop(key, 0)
            with contextlib.suppress(FileNotFoundError):
                storage.remove(key)

    def has(self, path: str, mark: Mark) -> bool:
        return self.marks.get(path) == mark and self._is_stored(self.entries[path])

    def _is_stored(self, entry: Entry) -> bool:
        return all(key in self.sizes and key not in self._stale for key, _, _ in parts_of(entry))

    def prefix_of(self, path: str, snapshot: Snapshot) -> Prefix:
        """Compares a file with its last upload, or with the one that it may have been renamed from."""
        mark, nothing = snapshot.marks[path], Prefix([], 0, 0)
        base = self._by_time.get((mark.size, mark.mtime_ns)) or self.entries.get(path)
        if base is None or "crc" not in base or path in snapshot.links or not self._is_stored(base):
            return nothing
        if path in snapshot.pieces or "pieces" in base:
            return nothing
        if mark.size != base["size"] and mark.size <= max(base["size"], _WHOLE_BYTES):
            return nothing
        parts, size = list(parts_of(base)), base["size"]
        if len(parts) >= _MAX_PARTS and mark.size > size:
            size -= parts.pop()[2]
            while len(parts) > 1 and parts[-1][2] <= 2 * (mark.size - size):
                size -= parts.pop()[2]
        with snapshot.reading(path) as read:
            crc = crc_of(read, 0, size, 0)
            return Prefix(parts, size, crc) if crc_of(read, size, base["size"], crc) == base["crc"] else nothing

    def put(self, path: str, snapshot: Snapshot, prefix: Prefix, may_pack: bool) -> None:
        mark = snapshot.marks[path]
        # A restored file stays the same version, also if it has to be uploaded again.
        earlier = self.entries[path] if self.marks.get(path) == mark else {}
        entry = {
            "by": earlier.get("by", [self._member.attempt, self._member.number]),
            "mtime": earlier.get("mtime", mark.mtime_ns),
        }
        if path in snapshot.links:
            entry.update(size=0, link=unplaced(snapshot.links[path]))
        else:
            parts, crc = prefix.parts, prefix.crc
            if prefix.size < mark.size or not parts:
                with snapshot.reading(path) as read:
                    data = without_holes(read, snapshot.pieces[path]) if path in snapshot.pieces else read
                    rest = _Rest(data, prefix, snapshot.data_bytes(path))
                    is_packed = may_pack and mark.size <= SMALL_BYTES
                    part = self._add_to_pack(rest.read()) if is_packed else self.put_object(rest)
                parts, crc = [*parts, part], rest.crc
            if path in snapshot.pieces:
                entry["pieces"] = snapshot.pieces[path]
                # The same bytes at other offsets are another content.
                crc = zlib.crc32(repr(entry["pieces"]).encode(), crc)
            is_whole = len(parts) == 1 and not parts[0][0].endswith(PACK) and "pieces" not in entry
            entry.update(
                {"key": parts[0][0]} if is_whole else {"parts": parts}, size=mark.size, mode=mark.mode & 0o777, crc=crc
            )
        if entry.get("crc") == self.entries.get(path, {}).get("crc"):
            self.unchanged.add(path)
        else:
            self.unchanged.discard(path)
        self.entries[path], self.marks[path] = entry, mark

    def put_object(self, body: io.IOBase) -> Part:
        return self._send(self._next_key(""), body)

    def flush(self) -> None:
        """Uploads the open pack."""
        if self._pack:
            pack, key = self._pack, self._pack_key
            self._pack, self._pack_key = bytearray(), self._next_key(PACK)
            self._send(key, io.BytesIO(pack))

    def _add_to_pack(self, data: bytes) -> Part:
        if len(self._pack) >= SMALL_BYTES:
            self.flush()
        offset = len(self._pack)
        # Empty files need their pack too.
        self._pack += data or b"\0"
        return self._pack_key, offset, len(data)

    def _send(self, key: str, body: io.IOBase) -> Part:
        size = body.seek(0, os.SEEK_END)
        storage.put(key, cast(BinaryIO, body))
        self.sizes[key] = size
        self.used_bytes += size
        self.sent_bytes += size
        return key, 0, size

    def _next_key(self, suffix: str) -> str:
        self._count += 1
        return f"{self._own}{self._count}{suffix}"


class _Rest(io.RawIOBase):
    """The bytes of a file after its stored prefix. Once they are read, `crc` is that of the whole file."""

    def __init__(self, read: Read, prefix: Prefix, end: int) -> None:
        self._read, self._prefix, self._end = read, prefix, end
        self._at, self.crc = prefix.size, prefix.crc

    def seek(self, _offset: int, whence: int = os.SEEK_SET) -> int:
        """An upload seeks only to the beginning and the end."""
        self._at, self.crc = self._end if whence == os.SEEK_END else self._prefix.size, self._prefix.crc
        return self._at - self._prefix.size

    def read(self, most: int = -1) -> bytes:
        data = self._read(self._end - self._at if most < 0 else min(most, self._end - self._at), self._at)
        self._at += len(data)
        self.crc = zlib.crc32(data, self.crc)
        return data
