"""Shows a job in the terminal or notebook of the program that waits for it."""

from __future__ import annotations

import sys
import threading
from typing import Any, Callable, TextIO, TypeVar

from swarm._client.job import Job

T = TypeVar("T")

_EVERY_S = 0.5
_PHASES = {
    "offered": "looking for providers",
    "planned": "leasing",
    "awarding": "leasing",
    "committing": "leasing",
    "forming": "starting",
    "finishing": "fetching results",
}


def follow(job: Job[T], until: str = "\0") -> T:
    """Prints what the job prints, and returns its result. If this is interrupted, the job ends too.

    What comes after the text `until` is not shown.
    """
    hidden = False
    try:
        with Status(lambda: _status(job)) as status:
            for text in job.logs().texts():
                status.clear()
                shown, found, _ = ("" if hidden else text).partition(until)
                hidden = hidden or bool(found)
                sys.stdout.write(shown)
                sys.stdout.flush()
            return job.result()
    except KeyboardInterrupt:
        stop_quietly(job.stop)
        raise


def stop_quietly(stop: Callable[[], Any]) -> None:
    """Stops what may have ended meanwhile. Another error is on its way to the user already."""
    try:
        stop()
    except (OSError, RuntimeError, LookupError):
        pass


class Status:
    """A line that says what is waited for, where a person can see it."""

    def __init__(self, text: Callable[[], str], out: TextIO = sys.stderr) -> None:
        self._text = text
        self._out = out
        self._shown = ""
        self._lock = threading.Lock()
        self._over = threading.Event()

    def __enter__(self) -> Status:
        if self._out.isatty() or "ipykernel" in sys.modules:
            threading.Thread(target=self._show, name="swarm-status", daemon=True).start()
        return self

    def __exit__(self, *_: Any) -> None:
        self._over.set()
        self.clear()

    def clear(self) -> None:
        with self._lock:
            self._write("")

    def _show(self) -> None:
        while not self._over.wait(_EVERY_S):
            try:
                text = self._text()
            except (OSError, RuntimeError, LookupError):
                continue
            with self._lock:
                if not self._over.is_set():
                    self._write(text)

    def _write(self, text: str) -> None:
        if text != self._shown:
            self._out.write(f"\r{' ' * len(self._shown)}\r{text}")
            self._out.flush()
            self._shown = text


def _status(job: Job[Any]) -> str:
    view = job.view
    if view["phase"] == "running":
        return ""
    if view.get("waitsFor"):
        return f"swarm: {view['name']}: waiting for {', '.join(other['name'] for other in view['waitsFor'])}"
    text = view.get("preparing") or (view.get("waiting") or {}).get("why") or _PHASES.get(view["phase"], view["phase"])
    return f"swarm: {view['name']}: {text}"
