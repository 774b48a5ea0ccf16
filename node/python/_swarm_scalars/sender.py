"""Collects the scalars of this process, and posts them to the node (`node/files/job-api/scalars.ts`) from a thread."""

from __future__ import annotations

import atexit
import http.client
import json
import math
import multiprocessing.util
import os
import sys
import threading
import time
import urllib.parse
from collections import deque
from collections.abc import Callable
from contextlib import closing, suppress

from _swarm_hooks.ranks import launcher_ranks

_EVERY_S = 0.25
_TIMEOUT_S = 5
_MAX_WAITING = 200_000
_MAX_BATCH = 1000
_MAX_NAME_BYTES = 500
_MAX_STEP = 2**53 - 1


class Sender:
    def __init__(self) -> None:
        self.is_off = False
        self._address = urllib.parse.urlsplit(os.environ["SWARM_API"]).netloc
        self._warned: set[str] = set()
        # Sockets import this codec. A child that is forked while the thread does so would inherit its import lock.
        "".encode("idna")
        self._reset()
        os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        # Called before each post to add what is new, with whether the process is exiting.
        self.sources: list[Callable[[bool], None]] = []
        self._waiting: deque[tuple[str, str, int, float]] = deque(maxlen=_MAX_WAITING)
        self._posting = threading.RLock()
        self._is_started = False
        self._is_exiting = False
        self._is_reachable = True

    def add(self, run: str, tag: str, step: int, value: float) -> None:
        if self.is_off or not _is_first_rank():
            return
        self._waiting.append((run, tag, step, value))
        self.start()
        if self._is_exiting and not self.sources:
            # The program's own exit handlers may run after `_finish`.
            self.flush()

    def start(self) -> None:
        if self._is_started:
            return
        self._is_started = True
        atexit.register(self._finish)
        # Forked children of multiprocessing skip `atexit`.
        multiprocessing.util.Finalize(None, self._finish, exitpriority=0)
        threading.Thread(target=self._run, name="swarm-scalars", daemon=True).start()

    def flush(self) -> None:
        """Posts from the program's own thread, which must not wait again and again for a node that is stuck."""
        if self._is_reachable:
            self._post_all()

    def fail(self, error: Exception) -> None:
        self._warn(f"logged scalars are no longer shown: {error!r}")
        self.is_off = True

    def _finish(self) -> None:
        self._is_exiting = True
        self.flush()
        # A daemon thread must not be inside a library while the interpreter shuts down.
        self.sources = []

    def _run(self) -> None:
        while not self.is_off and not self._is_exiting:
            self._post_all()
            time.sleep(_EVERY_S)

    def _post_all(self) -> None:
        if self.is_off or not self._posting.acquire(timeout=_TIMEOUT_S):
            return
        try:
            for source in self.sources:
                source(self._is_exiting)
            points = [self._waiting.popleft() for _ in range(len(self._waiting))]
            for at in range(0, len(points), _MAX_BATCH):
                self._is_reachable = self._post(points[at : at + _MAX_BATCH])
                if not self._is_reachable:
                    room = _MAX_WAITING - len(self._waiting)
                    self._waiting.extendleft(points[at:][::-1][:room])
                    break
        except Exception as error:
            self.fail(error)
        finally:
            self._posting.release()

    def _post(self, points: list[tuple[str, str, int, float]]) -> bool:
        grouped: dict[tuple[str, str], tuple[list[int], list[float | None]]] = {}
        for run, tag, step, value in points:
            if abs(step) <= _MAX_STEP:
                steps, values = grouped.setdefault((run, tag), ([], []))
                steps.append(step)
                values.append(value if math.isfinite(value) else None)
        curves = []
        for (run, tag), (steps, values) in grouped.items():
            if len((run + tag).encode(errors="surrogatepass")) <= _MAX_NAME_BYTES:
                curves.append({"run": run, "tag": tag, "steps": steps, "values": values})
            else:
                self._warn(f"scalars are not shown if their tag and directory exceed {_MAX_NAME_BYTES} bytes")
        try:
            with closing(http.client.HTTPConnection(self._address, timeout=_TIMEOUT_S)) as node:
                node.request("POST", "/scalars", json.dumps(curves).encode(), {"content-type": "application/json"})
                response = node.getresponse()
                body = response.read()
        except (OSError, http.client.HTTPException):
            return False
        if response.status != 200:
            # The program uses `swarm.report`.
            self.is_off = True
        elif "warning" in json.loads(body):
            self._warn(json.loads(body)["warning"])
        return True

    def _warn(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            with suppress(Exception):
                print(f"swarm: {text}", file=sys.stderr, flush=True)


_ranks: dict[int, int] = {}


def _is_first_rank() -> bool:
    """Remembers the rank by process, because a program may log after it has destroyed its process group."""
    pid = os.getpid()
    distributed = sys.modules.get("torch.distributed")
    if distributed is not None and hasattr(distributed, "get_rank") and distributed.is_initialized():
        _ranks[pid] = distributed.get_rank()
    elif pid not in _ranks:
        # Alone, RANK is the program's own setting, such as the rank of a LoRA.
        given = launcher_ranks(ignore=None if "WORLD_SIZE" in os.environ else "RANK")
        _ranks[pid] = next((int(rank) for rank in given if rank.isdecimal()), 0)
    return _ranks[pid] == 0
