"""Serves or mounts a job's shared directories, as the job's user, until it is killed.

Its input is one line of JSON, see `Settings`, and an empty line before it is killed. Each line of its output
is an event for `node/lease/shared/shared.ts`.
"""

from __future__ import annotations

import json
import os
import signal
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_shared import client, server
from _swarm_shared.common import Settings, report


def create(base: str, directory: str) -> bool:
    path = os.path.join(base, directory)
    try:
        if os.path.realpath(path) == path:
            os.makedirs(path, exist_ok=True)
            return True
    except (FileExistsError, NotADirectoryError):
        pass
    report("refused", f"{directory} is a file or leads through a link; give --shared a real directory")
    return False


def main() -> None:
    # Slurm signals every process, and the program needs the directory to save its work. Children inherit this.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    settings = Settings(**json.loads(sys.stdin.readline()))
    try:
        if all(create(settings.base, directory) for directory in settings.dirs):
            (server.serve if settings.is_server else client.mount)(settings)
    except OSError as error:
        report("broken", str(error))
    while True:
        signal.pause()


if __name__ == "__main__":
    main()
