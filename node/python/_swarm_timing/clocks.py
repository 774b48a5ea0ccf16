"""A clock makes stamps without blocking the script. They are read later, in the same order."""

from __future__ import annotations

import time
from typing import Any

from _swarm_sync.capture import relax_capture_mode


class HostClock:
    def stamp(self) -> Any:
        return time.monotonic()

    def read(self, stamp: Any) -> float | None:
        return stamp


class GpuClock:
    """NCCL makes a stream wait while Python runs ahead, so stamps are events in that stream."""

    def __init__(self, torch: Any, device: Any) -> None:
        self._torch, self._cuda, self._device = torch, torch.cuda, device
        self._previous: Any = None
        self._seconds = 0.0

    def stamp(self) -> Any:
        """None while a CUDA graph is captured."""
        with self._cuda.device(self._device):
            if self._cuda.is_current_stream_capturing():
                return None
            event = self._cuda.Event(enable_timing=True)
            event.record()
            return event

    def read(self, stamp: Any) -> float | None:
        """None until the GPU has reached the stamp. Only the reporting thread may call this."""
        if self._previous is None:
            self._cuda.set_device(self._device)
            relax_capture_mode(self._torch)
        if not stamp.query():
            return None
        if self._previous is not None:
            self._seconds += self._previous.elapsed_time(stamp) / 1000
        self._previous = stamp
        return self._seconds
