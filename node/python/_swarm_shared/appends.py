"""Keeps an append in one piece, although the kernel cuts a large one into several writes."""

from __future__ import annotations

import collections
import errno
from typing import Callable, NamedTuple

from .network import Call


class _Waiting(NamedTuple):
    write: Callable[[bytes | memoryview], None]
    data: bytes
    is_continued: bool
    call: Call[None]


class Appends:
    """The appends to one file. While one member is in the middle of its own, those of the others wait."""

    def __init__(self) -> None:
        self._member: int | None = None
        self._waiting: dict[int, collections.deque[_Waiting]] = {}

    def add(
        self, member: int, write: Callable[[bytes | memoryview], None], data: bytes | memoryview, is_continued: bool
    ) -> Call[None] | None:
        """Returns a call if the write has to wait."""
        if self._member not in (None, member):
            waiting = _Waiting(write, bytes(data), is_continued, Call())
            self._waiting.setdefault(member, collections.deque()).append(waiting)
            return waiting.call
        self._member = member
        try:
            write(data)
        finally:
            if not is_continued:
                self.end(member)
        return None

    def end(self, member: int) -> None:
        if self._member != member:
            return
        self._member = None
        while self._member is None and self._waiting:
            member = next(iter(self._waiting))
            for write, data, is_continued, call in self._waiting.pop(member):
                self._member = member if is_continued else None
                try:
                    write(data)
                    call.finish(0)
                except OSError as error:
                    self._member = None
                    call.finish(error.errno or errno.EIO)

    def wait(self, member: int) -> None:
        """Returns once the appends that this member has sent so far are in the file."""
        if member in self._waiting:
            self._waiting[member][-1].call.wait()
