"""Merges the writes of members that map the same file.

The kernel writes a mapped page back as a whole, which would undo what other members have written to it meanwhile.
"""

from __future__ import annotations

import mmap
import os

PAGE_BYTES = mmap.PAGESIZE


class CachedPages:
    """The pages of a file in one member's page cache, while that member may map it for writing."""

    def __init__(self) -> None:
        self._is_cached = bytearray()
        # What the member has of each page that others have changed since.
        self._outdated: dict[int, bytes] = {}
        # How often the member has cached pages, and how often it had when it last wrote them back and dropped them.
        self.fills = self.dropped_fills = 0

    def on_read(self, offset: int, length: int) -> None:
        self.fills += 1
        pages = self._mark_cached(offset, length)
        for page in self._outdated.keys() & pages if self._outdated else ():
            del self._outdated[page]

    def on_write(self, offset: int, data: bytes | memoryview) -> None:
        for page in self._mark_cached(offset, len(data)):
            if page in self._outdated:
                start, end = max(offset, page * PAGE_BYTES), min(offset + len(data), (page + 1) * PAGE_BYTES)
                content = bytearray(self._outdated[page])
                content[start - page * PAGE_BYTES : end - page * PAGE_BYTES] = data[start - offset : end - offset]
                self._outdated[page] = bytes(content)

    def before_other_write(self, file: str, offset: int, length: int) -> None:
        for page in _pages(offset, length):
            if page < len(self._is_cached) and self._is_cached[page] and page not in self._outdated:
                self._outdated[page] = _read_page(file, page)

    def merged(self, file: str, offset: int, pages: bytes | memoryview) -> bytes:
        """The file's current content at these pages, with the bytes that the member has changed in them."""
        result = bytearray(pages)
        for page in self._outdated.keys() & _pages(offset, len(pages)):
            start = page * PAGE_BYTES - offset
            versions = zip(self._outdated[page], pages[start : start + PAGE_BYTES], _read_page(file, page))
            content = bytes(current if new == old else new for old, new, current in versions)
            result[start : start + len(content)] = content
        return bytes(result)

    def _mark_cached(self, offset: int, length: int) -> range:
        pages = _pages(offset, length)
        self._is_cached.extend(bytes(max(0, pages.stop - len(self._is_cached))))
        self._is_cached[pages.start : pages.stop] = b"\1" * len(pages)
        return pages


def _pages(offset: int, length: int) -> range:
    return range(offset // PAGE_BYTES, (offset + length + PAGE_BYTES - 1) // PAGE_BYTES)


def _read_page(file: str, page: int) -> bytes:
    with open(file, "rb", buffering=0) as opened:
        return os.pread(opened.fileno(), PAGE_BYTES, page * PAGE_BYTES).ljust(PAGE_BYTES, b"\0")
