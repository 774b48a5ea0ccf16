"""Runs requests one at a time, under one lock. Others run only while a request waits.

The thread that reads a request also answers it, since most take a few microseconds. If it has to wait, a new thread
takes over the reading.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Iterator
from typing import Callable, ParamSpec

_P = ParamSpec("_P")

LOCK = threading.Lock()


class _Reader(threading.local):
    start_successor: Callable[[], None] | None = None


_reader = _Reader()


def in_background(work: Callable[_P, None], *args: _P.args, **kwargs: _P.kwargs) -> None:
    threading.Thread(target=work, args=args, kwargs=kwargs, daemon=True).start()


def serve(read: Callable[[], Iterator[Callable[[], None]]]) -> None:
    """Runs the requests that `read` yields. Each thread calls it once, so it can reuse a buffer."""

    def run() -> None:
        _reader.start_successor = lambda: serve(read)
        for request in read():
            with LOCK:
                request()
            if _reader.start_successor is None:
                return

    in_background(run)


def wait(condition: threading.Condition, is_over: Callable[[], bool], timeout_s: float | None = None) -> bool:
    """Returns False after the timeout."""
    if not is_over():
        _stop_reading()
    return condition.wait_for(is_over, timeout_s)


@contextlib.contextmanager
def unlocked() -> Iterator[None]:
    """For a system call that can take long."""
    _stop_reading()
    LOCK.release()
    try:
        yield
    finally:
        LOCK.acquire()


def _stop_reading() -> None:
    start_successor, _reader.start_successor = _reader.start_successor, None
    if start_successor is not None:
        start_successor()
