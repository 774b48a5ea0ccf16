"""Saves the last completed step when the job is stopped, or when training fails.

A step can outlast the grace period, and Python runs no signal handler while it waits for torch. So a thread saves, and
the step in progress is dropped.
"""

from __future__ import annotations

import os
import signal
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

# Not 143, which would look as if the signal had killed the program before it saved.
EXIT_CODE = os.EX_TEMPFAIL
AGREEMENT_S = 1  # Several round trips between members.


class Stop:
    def __init__(self, save: Callable[[], object]) -> None:
        self.save = save
        # Held while the members agree that a step is complete, so that they all stop after the same one.
        self.agreement = threading.Lock()
        self._state = threading.Lock()
        self._saving = threading.Lock()
        self._is_saved = False
        self._is_consistent = True
        self._is_signaled = False

    def __enter__(self) -> Stop:
        reader, writer = os.pipe()
        os.set_blocking(writer, False)
        signal.set_wakeup_fd(writer)
        signal.signal(signal.SIGTERM, lambda *_: None)
        threading.Thread(target=self._await_signal, args=(reader,), daemon=True).start()
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        # A member that was stopped earlier closes its connections, which raises an error here.
        if isinstance(error, Exception):
            self._save_once()
            if self._is_signaled:
                os._exit(EXIT_CODE)

    @contextmanager
    def postponed(self) -> Iterator[None]:
        """Encloses a short change to what is saved. Once saving has begun, this blocks until the process exits."""
        with self._state:
            self._is_consistent = False
            yield
            self._is_consistent = True

    def _await_signal(self, reader: int) -> None:
        while os.read(reader, 1)[0] != signal.SIGTERM:
            pass
        self._is_signaled = True
        self._save_once()
        os._exit(EXIT_CODE)

    def _save_once(self) -> None:
        with self._saving:
            if self._is_saved:
                return
            self._is_saved = True
            # Neither is released, since training must not continue.
            self.agreement.acquire(timeout=AGREEMENT_S)
            self._state.acquire()
            try:
                if self._is_consistent:
                    self.save()
            except Exception:
                traceback.print_exc()
