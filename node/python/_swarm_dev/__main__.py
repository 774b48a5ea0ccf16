"""The program of a `swarm dev` job: holds the lease until the session is idle or stopped."""

import os
import sys

# The project may have modules with the names of Python's own.
sys.path[:] = [path for path in sys.path if path != os.getcwd()]

import contextlib
import json
import signal
import time

from _swarm_dev import activity, state
from _swarm_files import prepared

POLL_S = 1
# The requester sends a heartbeat every 5 s.
SILENT_S = 20


def wait_until_idle(idle_s: float) -> None:
    used_at, last_input, was_silent = time.monotonic(), 0.0, False
    while time.monotonic() - used_at < idle_s:
        time.sleep(POLL_S)
        newest = max(state.touched_at(state.USED), activity.typed_at())
        if newest > last_input or activity.programs():
            used_at, last_input = time.monotonic(), newest
        is_silent = time.time() - state.touched_at(state.HEARTBEAT) > SILENT_S
        if is_silent != was_silent:
            activity.broadcast("sync is disconnected: local edits do not arrive" if is_silent else "sync has reconnected")
        was_silent = is_silent
    print(f"the session was idle for {idle_s:g} s, and ends")


def exclude_synced_files() -> None:
    """Keeps the requester's own edits out of the results."""
    marks = {}
    with contextlib.suppress(FileNotFoundError), open(state.path(state.SYNCED)) as lines:
        for line in lines:
            with contextlib.suppress(ValueError):
                marks.update(json.loads(line))
    prepared.record(marks, [])


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    state.touch(state.HEARTBEAT)
    state.touch(state.READY)
    try:
        print("swarm: the session is ready", flush=True)
        wait_until_idle(float(sys.argv[1]))
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        exclude_synced_files()
        activity.end_programs()


main()
