"""Keeps rounds in step with a GPU, which runs the script's kernels long after Python has queued them."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

import torch

from ..capture import relax_capture_mode

# Such kernels overtake the script's. torch also takes these streams from another pool than the script's own.
_HIGH_PRIORITY = -1


class Streams:
    def __init__(self, devices: Iterable[torch.device]) -> None:
        self._gpus = {each for each in devices if each.type == "cuda"}
        self._previous_step: list[torch.cuda.Event] = []

    def separate_thread(self) -> None:
        """Gives the calling thread its own streams.

        It must share only host memory with the script, through blocking copies. A shared device tensor would need
        events, and `record_stream` for the caching allocator.
        """
        for gpu in self._gpus:
            # A new thread starts on GPU 0, where it would create a context.
            torch.cuda.set_device(gpu)
            torch.cuda.set_stream(torch.cuda.Stream(gpu, priority=_HIGH_PRIORITY))
            # Few scripts capture a graph during a round, and CUDA reports the conflict to those.
            with suppress(OSError, AttributeError, RuntimeError):
                relax_capture_mode(torch)

    def limit_queued_steps(self) -> None:
        """Leaves the GPU one step to work on. Otherwise Python could queue all of a round's steps before its update."""
        for event in self._previous_step:
            event.synchronize()
        self._previous_step = [torch.cuda.current_stream(gpu).record_event() for gpu in self._gpus]
