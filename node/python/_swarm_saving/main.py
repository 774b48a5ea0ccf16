"""Saves what the program of a job writes, and fetches it at the start of a later attempt.

It runs beside the program as the job's user. Its input has one line with its settings, then one with `begin` when the
program starts, one with `flush` before the program is stopped, and one with `finish` or `failed` if it has ended and there
is time to save its last files. `members COUNT TIME_MS` reports the size of a job that adds workers.
Each line of its output is a JSON object.
"""

from __future__ import annotations

import io
import json
import os
import select
import signal
import sys
import time

# Python itself adds nothing of the job's to its path (`-I`).
sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_saving.saver import Saver

_LOOK_EVERY_S = 0.5
# Looking for changes takes at most this part of a core, but happens at least so often.
_MOST_LOOKING = 0.02
_LONGEST_PAUSE_S = 15
# If no stop follows a SIGTERM in this time, it came from the job, as from `pkill python`.
_STOP_FOLLOWS_S = 5


def say(**event: object) -> None:
    print(json.dumps(event), flush=True)


def next_line(source: io.FileIO, seconds: float, saver: Saver) -> bytes | None:
    """The next line of the input. None if there was none in time, and b'' at its end."""
    while select.select([source], [], [], seconds)[0]:
        line = source.readline()
        if not line.startswith(b"members "):
            return line
        count, time_ms = map(int, line.split()[1:])
        saver.membership.counts[time_ms * 10**6] = count
    return None


def next_order(source: io.FileIO, seconds: float, sigterms: list[float], saver: Saver) -> bytes | None:
    """Like `next_line`. Slurm sends SIGTERM to the program too, whose files may then be half written: only its end counts."""
    line = next_line(source, seconds, saver)
    while line in (None, b"flush\n") and sigterms and time.monotonic() - sigterms[-1] < _STOP_FOLLOWS_S:
        if line is not None:
            say(flushed=True, signaled=True)
            return source.readline()
        line = next_line(source, _LOOK_EVERY_S, saver)
    return line


def tell_problems(saver: Saver, told: set[str]) -> None:
    for problem in saver.problems:
        if problem not in told:
            told.add(problem)
            say(problem=problem)
    saver.problems.clear()


def main() -> None:
    sigterms: list[float] = []
    signal.signal(signal.SIGTERM, lambda *_: sigterms.append(time.monotonic()))
    os.nice(19)
    # `sys.stdin` reads ahead, and `select` does not know of a line that it has read.
    source = io.FileIO(0, closefd=False)
    saver = Saver(**json.loads(source.readline()))
    saver.on_listed = lambda files, copies: say(saved=files, copies=copies)
    if saver.attempt > 1:
        say(restored=saver.restore())
    told: set[str] = set()
    saver.on_problems = lambda: tell_problems(saver, told)
    if source.readline() != b"begin\n":
        return
    line: bytes | None = None
    while True:
        is_last, is_urgent = line in (b"finish\n", b"failed\n"), line == b"flush\n"
        reported = saver.checkpoint_attempt
        try:
            is_all = saver.look(time.monotonic(), is_last, is_urgent, line == b"failed\n")
            if is_urgent and not is_all:
                # What was seen for the first time counts once it has stayed as it is.
                time.sleep(_LOOK_EVERY_S)
                saver.look(time.monotonic(), is_urgent=True)
        except OSError as error:
            saver.problems.append(f"files are not saved for another attempt: {error}")
        tell_problems(saver, told)
        if saver.checkpoint_attempt != reported:
            say(checkpointAttempt=saver.checkpoint_attempt)
        if is_last:
            return say(finished=True)
        if is_urgent:
            say(flushed=True)
        pause_s = min(max(_LOOK_EVERY_S, saver.watch.looked_s / _MOST_LOOKING), _LONGEST_PAUSE_S)
        line = next_order(source, pause_s, sigterms, saver)
        if line == b"":
            return


if __name__ == "__main__":
    main()
