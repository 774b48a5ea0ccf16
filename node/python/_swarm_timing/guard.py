"""An error in the meter ends the measurement instead of the program."""

from __future__ import annotations

import signal
import traceback
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from _swarm_sync.notices import say

is_off = False


def guarded(function: Callable[..., Any]) -> Callable[..., Any]:
    """The result is None after an error. From then on, no guarded function runs."""

    def call(*args: Any, **named: Any) -> Any:
        try:
            return None if is_off else function(*args, **named)
        except Exception as error:
            if _is_from_signal_handler(error):
                raise
            if not is_off:
                turn_off()
                with suppress(Exception):
                    say(f"step times are no longer measured: {error!r}")
            return None

    return call


def turn_off() -> None:
    global is_off
    is_off = True


def _is_from_signal_handler(error: Exception) -> bool:
    """The program's handlers run on top of any code, and may raise to stop the training."""
    handlers = {getattr(signal.getsignal(number), "__code__", None) for number in signal.valid_signals()}
    return any(frame.f_code in handlers for frame, _ in traceback.walk_tb(error.__traceback__))
