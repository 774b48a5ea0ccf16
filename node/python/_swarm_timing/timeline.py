"""Adds up the steps and waits of one process."""

from __future__ import annotations

import enum
import statistics
import threading
import time
from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

from .clocks import GpuClock, HostClock

_RECENT_S = 30
_TYPICAL_STEPS = 15


class Mark(enum.Enum):
    # What happened since the last step belongs to no step.
    START = enum.auto()
    WAIT = enum.auto()
    RESUME = enum.auto()
    STEP = enum.auto()


class Period(NamedTuple):
    steps: float = 0
    seconds: float = 0
    waited_s: float = 0
    sent_bytes: float = 0

    def plus(self, other: Period, sign: int = 1) -> Period:
        return Period(*(own + sign * added for own, added in zip(self, other)))

    @property
    def compute_s(self) -> float:
        return max(0, self.seconds - self.waited_s)

    def to_json(self) -> dict[str, float]:
        times = {"computeMs": round(self.compute_s * 1000), "waitMs": round(self.waited_s * 1000)}
        return {"steps": self.steps, **times, "sentBytes": self.sent_bytes}


class Timeline:
    def __init__(self, clock: HostClock | GpuClock, counters: Callable[[], Period]) -> None:
        """`counters` returns totals that are counted elsewhere, such as the bytes sent."""
        self.clock = clock
        self._counters, self._counted = counters, counters()
        self._lock = threading.RLock()
        self._marks: deque[tuple[Mark, Any]] = deque()
        self._open_waits = 0
        # When the latest mark was reached by the clock, and when it was read by the host's.
        self._reached: float | None = None
        self._read_at = time.monotonic()
        self._total = self._current = Period()
        self._earlier_totals = deque([self._total])
        self._compute_s: deque[float] = deque(maxlen=_TYPICAL_STEPS)
        self.mark(Mark.START)

    def mark(self, mark: Mark) -> None:
        stamp = self.clock.stamp()
        if stamp is not None:
            self._marks.append((mark, stamp))
        if mark in (Mark.START, Mark.STEP) and isinstance(self.clock, HostClock):
            self.advance()

    def advance(self) -> None:
        """Reads the counters, and the marks that have been reached."""
        with self._lock:
            before, self._counted = self._counted, self._counters()
            self._current = self._current.plus(self._counted.plus(before, -1))
            while self._marks and (at := self.clock.read(self._marks[0][1])) is not None:
                previous = at if self._reached is None else self._reached
                # Marks of different streams may be reached out of order.
                self._reached, self._read_at = max(at, previous), time.monotonic()
                self._current = self._current_after(self._reached - previous)
                self._apply(self._marks.popleft()[0])

    def summary(self) -> dict[str, object]:
        with self._lock:
            total, earlier = self._total, self._earlier_totals
            if total != earlier[-1]:
                earlier.append(total)
            while len(earlier) > 1 and total.seconds - earlier[1].seconds >= _RECENT_S:
                earlier.popleft()
            return {
                "total": total.to_json(),
                "recent": total.plus(earlier[0], -1).to_json(),
                "current": self._current_after(time.monotonic() - self._read_at).to_json(),
                "medianComputeMs": round(statistics.median(self._compute_s or [0]) * 1000, 3),
            }

    def _current_after(self, seconds: float) -> Period:
        return self._current.plus(Period(seconds=seconds, waited_s=seconds if self._open_waits else 0))

    def _apply(self, mark: Mark) -> None:
        if mark in (Mark.WAIT, Mark.RESUME):
            self._open_waits = max(0, self._open_waits + (1 if mark is Mark.WAIT else -1))
            return
        if mark is Mark.STEP:
            self._total = self._total.plus(self._current._replace(steps=1))
            self._compute_s.append(self._current.compute_s)
        self._current, self._open_waits = Period(), 0
