"""Ends a job's program. It runs in the sandbox as the job's user, and its output goes to the program's log.

Its argument is a JSON object. With `first` and `session`, it shuts the program down. With `session` and `mark`, it waits
for the program's background processes, and shuts them down once it has any input. The end of its input is the deadline.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from threading import Event, Thread

# With `-I`, the path has neither Swarm's modules nor the job's.
sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_shutdown.background import Background
from _swarm_shutdown.shutdown import Shutdown

# The exit code if a program has handled its SIGTERM, and no write was cut off.
HANDLED = 10
# The exit code if a background process was stopped that may have had work left.
UNFINISHED = 11


def main() -> None:
    # A trap may run `pkill python`.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    stop = Event()
    deadline = Event()

    def follow_input() -> None:
        while os.read(0, 1):
            stop.set()
        stop.set()
        deadline.set()

    Thread(target=follow_input, daemon=True).start()
    request = json.loads(sys.argv[1])
    if "mark" in request:
        background = Background(request["session"], request["mark"])
        if not background.finish(stop):
            sys.exit(UNFINISHED)
        if not stop.is_set():
            return
        shutdown = background.shutdown()
    else:
        shutdown = Shutdown(request["first"], request["session"])
    shutdown.run(deadline)
    if shutdown.has_handler and not shutdown.has_cut_write:
        sys.exit(HANDLED)


if __name__ == "__main__":
    main()
