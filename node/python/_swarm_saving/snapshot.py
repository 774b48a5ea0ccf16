"""Copies files that change too often to be uploaded from their place, at a moment when they are whole."""

from __future__ import annotations

import contextlib
import fcntl
import itertools
import os
import signal
import stat
import time
from collections.abc import Iterator
from typing import Callable, NamedTuple

from _swarm_saving.restore import mark_of

Mark = tuple[int, ...]

_POLL_S = 0.01
# The pauses of the program are measured for this long, and then one is waited for.
_MEASURE_S, _WAIT_S = 1.1, 2.0
# A pause counts once it has lasted this share of the longest. Shorter ones may lie between two files of one checkpoint.
_PAUSE_SHARE = 0.7
_CALM_S = 0.5
_BLOCK_BYTES = 1 << 20

# The kernel sends this when a writer waits for a lease, and by default it ends the process.
signal.signal(signal.SIGIO, signal.SIG_IGN)


class State(NamedTuple):
    """The files of a group at one moment, by their places on the disk."""

    marks: dict[str, Mark]
    opened: frozenset[str]

    def without(self, places: frozenset[str]) -> State:
        return State({place: mark for place, mark in self.marks.items() if place not in places}, self.opened - places)


class Snapshot(NamedTuple):
    marks: dict[str, Mark]
    # The place of each copy, by that of its file.
    copies: dict[str, str]
    # Whether the program changed a file again afterwards. Otherwise it may have been killed while it wrote.
    went_on: bool


def take(
    find: Callable[[], dict[str, Mark]], needs_copy: Callable[[str, Mark], bool], may_stay_open: set[str], into: str
) -> Snapshot | None:
    """Copies files into a folder during a pause of their writers. None if there was no such pause.

    `find` lists the files. Those of `may_stay_open` are left out if they are never closed.
    """

    def look() -> State:
        marks = find()
        return State(marks, frozenset(place for place in marks if needs_copy(place, marks[place]) and is_open(place)))

    seen = list(_poll(look, _MEASURE_S))
    never_closed = frozenset.intersection(*(state.opened for _, state in seen)) & may_stay_open
    seen = [(at, state.without(never_closed)) for at, state in seen]
    first = seen[0][1].marks.items()
    moving = {place for _, state in seen for place, _ in state.marks.items() ^ first}
    is_single = len(moving) <= 1
    pause_s = 0.0 if is_single else min(_CALM_S, _PAUSE_SHARE * max((quiet for quiet, _ in _pauses(iter(seen))), default=0))
    for quiet_s, state in _pauses(_poll(lambda: look().without(never_closed), _WAIT_S)):
        if quiet_s < pause_s:
            continue
        wanted = [place for place, mark in state.marks.items() if needs_copy(place, mark)]
        copies = {place: os.path.join(into, str(number)) for number, place in enumerate(wanted)}
        marks = dict(state.marks)
        try:
            marks.update({place: _copy(place, copy) for place, copy in copies.items()})
        except (BlockingIOError, FileNotFoundError):
            continue
        others = [place for place in marks if not (is_single and place in moving)]
        now = find()
        if all(marks[place] == state.marks[place] == now.get(place) for place in others):
            later = _poll(lambda: look().without(never_closed), _CALM_S)
            return Snapshot(marks, copies, any(each.marks != marks for _, each in later))  # noqa: B023
    return None


def _poll(look: Callable[[], State], seconds: float) -> Iterator[tuple[float, State]]:
    until = time.monotonic() + seconds
    while True:
        yield time.monotonic(), look()
        if time.monotonic() >= until:
            return
        time.sleep(_POLL_S)


def _pauses(seen: Iterator[tuple[float, State]]) -> Iterator[tuple[float, State]]:
    """Each state in which no file is open for writing, and for how long it has lasted."""
    for state, same in itertools.groupby(seen, key=lambda each: each[1]):
        since = None
        for at, _ in same:
            since = at if since is None else since
            if not state.opened:
                yield at - since, state


@contextlib.contextmanager
def _leased(place: str) -> Iterator[int]:
    """Opens a file with a read lease, which makes writers wait. Raises BlockingIOError if one has it open already.

    Unlike /proc, the kernel also knows of a writer that has truncated the file and has no descriptor yet.
    """
    fd = os.open(place, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        yield fd
    finally:
        os.close(fd)


def is_open(place: str) -> bool:
    """Whether a process has a file open for writing, or the file is gone."""
    if os.path.islink(place):
        return False
    try:
        with _leased(place):
            return False
    except (BlockingIOError, FileNotFoundError):
        return True


def _copy(place: str, target: str) -> Mark:
    # The copy is closed last, so that no writer waits for the disk.
    with open(target, "wb") as copy, _leased(place) as fd:
        info = os.fstat(fd)
        if not stat.S_ISREG(info.st_mode):
            raise FileNotFoundError(place)
        for block in iter(lambda: os.read(fd, _BLOCK_BYTES), b""):
            if fcntl.fcntl(fd, fcntl.F_GETLEASE) != fcntl.F_RDLCK:
                raise BlockingIOError("the program waits to write it")
            copy.write(block)
        return mark_of(info)
