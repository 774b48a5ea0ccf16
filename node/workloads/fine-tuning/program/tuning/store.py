"""Tokenized examples in a temporary file, so that memory does not grow with the data."""

from __future__ import annotations

import hashlib
import marshal
import os
import tempfile
from array import array
from collections.abc import Iterator

from .batches import Row
from .group import Group

BROADCAST_TOKENS = 1 << 20


class ExampleStore:
    """An example is a list of rows, usually of one."""

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile()
        self._offsets = array("q", [0])
        self._digest = hashlib.sha256()

    def __len__(self) -> int:
        return len(self._offsets) - 1

    def __getitem__(self, index: int) -> list[Row]:
        start, end = self._offsets[index], self._offsets[index + 1]
        return marshal.loads(os.pread(self._file.fileno(), end - start, start))

    def append(self, example: list[Row]) -> None:
        # Version 2 has no references between objects, so equal rows give equal bytes.
        data = marshal.dumps(example, 2)
        self._file.write(data)
        self._file.flush()
        self._digest.update(data)
        self._offsets.append(self._offsets[-1] + len(data))

    def rows(self) -> Iterator[Row]:
        for index in range(len(self)):
            yield from self[index]

    def digest(self) -> str:
        return self._digest.hexdigest()

    def broadcast(self, group: Group) -> None:
        """Gives all members the examples of rank 0. All members must call this."""
        if not group.is_split:
            return
        chunks = self._chunks() if group.is_first else iter(())
        while chunk := group.broadcast(next(chunks, [])):
            if not group.is_first:
                for example in chunk:
                    self.append(example)

    def _chunks(self) -> Iterator[list[list[Row]]]:
        chunk = []
        token_count = 0
        for index in range(len(self)):
            chunk.append(self[index])
            token_count += sum(len(tokens) for tokens, _ in chunk[-1])
            if token_count >= BROADCAST_TOKENS:
                yield chunk
                chunk = []
                token_count = 0
        yield chunk
