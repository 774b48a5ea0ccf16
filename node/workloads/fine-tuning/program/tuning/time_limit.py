"""Warns early if training will not end within $MAX_TIME_SECONDS."""

from __future__ import annotations

import math
import os
import time

# The share of the limit for which steps are timed before the first projection, up to a minute.
SAMPLE_SHARE = 0.05
MAX_SAMPLE_S = 60


class TimeLimit:
    def __init__(self) -> None:
        self._limit_s = float(os.environ.get("MAX_TIME_SECONDS") or math.inf)
        self._started_at = time.monotonic()
        self._first: tuple[int, float] | None = None
        self._has_warned = False

    def check(self, step: int, steps: int) -> dict[str, int]:
        """Call this after each step. Returns the projected run time as a metric, if it exceeds the limit."""
        now = time.monotonic()
        # The first step includes warm-up, so timing starts after it.
        self._first = self._first or (step, now)
        first_step, first_at = self._first
        if step == first_step or now - first_at < min(MAX_SAMPLE_S, SAMPLE_SHARE * self._limit_s):
            return {}
        projected_s = now - self._started_at + (steps - step) * (now - first_at) / (step - first_step)
        if projected_s <= self._limit_s:
            return {}
        if not self._has_warned:
            self._has_warned = True
            print(
                f"warning: training will take about {_duration(projected_s)}, but --max-time is {_duration(self._limit_s)}; "
                "it will stop with an unfinished adapter, which `swarm finetune --resume` continues",
                flush=True,
            )
        return {"projected_s": math.ceil(projected_s)}


def _duration(seconds: float) -> str:
    if seconds < 120:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 7200 else f"{seconds / 3600:.1f} h"
