"""Shuts a job's program down. It runs in the sandbox as the job's user, and its output goes to the program's log.

Its argument is a JSON object with `first` and `session`, as `Shutdown` takes them. The end of its input is the deadline.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from threading import Event, Thread

# With `-I`, the path has neither Swarm's modules nor the job's.
sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_shutdown.shutdown import Shutdown

# The exit code if a program has handled its SIGTERM, and no write was cut off.
HANDLED = 10


def main() -> None:
    # A trap may run `pkill python`.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    deadline = Event()

    def wait_for_deadline() -> None:
        os.read(0, 1)
        deadline.set()

    Thread(target=wait_for_deadline, daemon=True).start()
    pids = json.loads(sys.argv[1])
    shutdown = Shutdown(pids["first"], pids["session"])
    shutdown.run(deadline)
    if shutdown.has_handler and not shutdown.has_cut_write:
        sys.exit(HANDLED)


if __name__ == "__main__":
    main()
