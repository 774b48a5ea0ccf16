"""Saves what the program of a job writes, and fetches it at the start of a later attempt.

It runs beside the program as the job's user. Its input has one line with its settings, and then one for each order:
`begin` when the program starts, `flush` and then `stopping` before its SIGTERM, `exited`, `failed` or `killed` at its
end, and `finish` if there is time to save its last files. Each line of its output is a JSON object.
"""

from __future__ import annotations

import functools
import io
import json
import math
import os
import queue
import signal
import sys
import threading
import time

# Python itself adds nothing of the job's to its path (`-I`).
sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_saving.member import Member
from _swarm_saving.moment import Phase
from _swarm_saving.places import Places
from _swarm_saving.saver import GONE, LATE, LOOK_EVERY_S, RETRY_S, Saver

# If no stop follows a SIGTERM in this time, it came from the job, as from `pkill python`.
_STOP_FOLLOWS_S = 5
# How long a stop waits for a good moment, and for another member.
_HURRY_S, _LATE_S = 3.5, 15


def say(**event: object) -> None:
    print(json.dumps(event), flush=True)


@functools.cache
def warn_once(problem: str) -> None:
    say(problem=problem)


class Session:
    def __init__(self, saver: Saver) -> None:
        self._saver, self._moments = saver, saver.moments
        self._orders: queue.SimpleQueue[str] = queue.SimpleQueue()
        # Not 0: a sandbox's monotonic clock starts there.
        self._signaled_at = -math.inf
        self._reported_attempt = 0
        signal.signal(signal.SIGTERM, self._on_sigterm)

    def run(self, source: io.FileIO) -> None:
        saver, moments = self._saver, self._moments
        threading.Thread(target=self._read_orders, args=(source,), daemon=True).start()
        while True:
            # The members meet also while they rest, since any of them may be stopped.
            wait_s = saver.due_at - time.monotonic()
            try:
                order = self._orders.get(timeout=wait_s if 0 < wait_s < LOOK_EVERY_S else LOOK_EVERY_S / 2)
            except queue.Empty:
                order = "look"
            if moments.phase == Phase.SIGNALED and not saver.is_stopping and not self._is_signaled():
                moments.phase = Phase.RUNNING
            if order == "look":
                self._look()
            elif order == "flush":
                self._flush()
            else:
                return self._finish() if order == "finish" else None

    def _read_orders(self, source: io.FileIO) -> None:
        """The state of the program counts at once, also if an upload still holds up earlier orders."""
        for line in source:
            order = line.decode().strip()
            if order in ("flush", "finish"):
                self._orders.put(order)
            elif order != Phase.STOPPING or self._moments.phase == Phase.RUNNING:
                self._moments.phase = Phase(order)
        self._orders.put("")

    def _is_signaled(self) -> bool:
        return time.monotonic() - self._signaled_at <= _STOP_FOLLOWS_S

    def _on_sigterm(self, *_: object) -> None:
        """Slurm sends it to the program too, whose files may then be half written: only its end counts."""
        self._signaled_at = time.monotonic()
        if self._moments.phase == Phase.RUNNING:
            self._moments.phase = Phase.SIGNALED

    def _look(self, is_urgent: bool = False) -> None:
        self._saver.look(time.monotonic(), is_urgent)
        if self._saver.backup.checkpoint_attempt != self._reported_attempt:
            self._reported_attempt = self._saver.backup.checkpoint_attempt
            say(checkpointAttempt=self._reported_attempt)

    def _hurry(self) -> None:
        began = time.monotonic()
        while True:
            self._look(is_urgent=True)
            obstacle = self._saver.obstacle
            if obstacle in ("", GONE) or time.monotonic() - began > (_LATE_S if obstacle == LATE else _HURRY_S):
                return
            time.sleep(RETRY_S / 2)

    def _flush(self) -> None:
        saver = self._saver
        saver.is_stopping = True
        if self._is_signaled():
            return say(flushed=True, signaled=True)
        self._hurry()
        if saver.obstacle not in ("", GONE):
            saver.warn_of_obstacle()
        return say(flushed=True)

    def _finish(self) -> None:
        """The node ends this at the end of the grace period."""
        saver = self._saver
        if self._moments.phase == Phase.SIGNALED:
            self._moments.phase = Phase.FAILED
        self._look()
        while saver.awaits_others and saver.obstacle != GONE and time.monotonic() - saver.barrier.met_at < _LATE_S:
            time.sleep(RETRY_S)
            self._look()
        if saver.obstacle != GONE:
            self._hurry()
            saver.barrier.leave()
        say(finished=True)


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: None)
    # Python aborts at its exit if a thread waits on the buffered `sys.stdin`.
    source = io.FileIO(0, closefd=False)
    settings = json.loads(source.readline())
    member = Member(**settings["member"])
    try:
        saver = Saver(member, Places(**settings["places"]), warn_once, lambda files, copies: say(saved=files, copies=copies))
    except OSError as error:
        say(unrestored=str(error))
        raise
    if member.attempt > 1:
        say(restored=saver.restored)
    if source.readline() == b"begin\n":
        Session(saver).run(source)


if __name__ == "__main__":
    main()
