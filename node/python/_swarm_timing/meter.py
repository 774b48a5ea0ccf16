"""Holds the measurements of this process, and reports them to the node (`node/files/job-api/step-times.ts`)."""

from __future__ import annotations

import atexit
import os
import threading
import time

from _swarm_sync.notices import MODE, say, usage

from . import guard
from .clocks import GpuClock, HostClock
from .guard import guarded
from .sent import TIMEOUT_S, SentBytes, ask_node
from .timeline import Mark, Period, Timeline

_READ_EVERY_S = 0.2
_REPORT_EVERY_S = 2


class Meter:
    def __init__(self) -> None:
        self.timeline: Timeline | None = None
        # Reported with the times.
        self.facts: dict[str, object] = {"strategy": MODE or "other", "gradientBytes": 0, "isStarting": False}
        self._stepped: set[int] = set()
        self._sent = SentBytes()
        self._exiting = threading.Event()
        self._thread = threading.Thread(target=self._run, name="swarm-timing", daemon=True)

    def start(self, clock: HostClock | GpuClock) -> None:
        self.timeline = Timeline(clock, lambda: Period(waited_s=usage.waited_s, sent_bytes=self._sent.read()))
        if self._thread.ident is None:
            self._thread.start()
            atexit.register(self._finish)
            os.register_at_fork(after_in_child=guard.turn_off)

    @guarded
    def mark(self, mark: Mark) -> None:
        if self.timeline is not None:
            self.timeline.mark(mark)

    def step(self, source: object) -> None:
        """DDP models and optimizers that take turns make one step."""
        if not self._stepped or id(source) in self._stepped:
            self._stepped.clear()
            self.mark(Mark.STEP)
        self._stepped.add(id(source))

    @guarded
    def _finish(self) -> None:
        self._exiting.set()
        self._thread.join(TIMEOUT_S)

    @guarded
    def _run(self) -> None:
        due, is_last = 0.0, False
        while self.timeline is not None and not is_last and not guard.is_off:
            is_last = self._exiting.wait(_READ_EVERY_S)
            self.timeline.advance()
            if is_last or time.monotonic() >= due:
                self._report({**self.facts, **self.timeline.summary()})
                due = time.monotonic() + _REPORT_EVERY_S

    def _report(self, times: dict[str, object]) -> None:
        answer = ask_node(times)
        self._sent.note(answer)
        for warning in answer.get("warnings", ()):
            say(warning)
