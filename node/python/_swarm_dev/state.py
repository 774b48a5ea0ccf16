"""The files through which the programs of a session talk to each other."""

import os

from _swarm_root import ROOT

# Not in /tmp or the home directory, which people clean up.
FOLDER = os.environ.get("SWARM_DEV_STATE", f"{ROOT}/dev/shm/.swarm-dev")
READY, USED, HEARTBEAT, SYNCED, WRITER, SHELL = "ready", "used", "heartbeat", "synced", "writer", "shell-"


def path(name: str) -> str:
    if not os.path.isdir(FOLDER):
        os.makedirs(FOLDER, exist_ok=True)
    return os.path.join(FOLDER, name)


def touch(name: str) -> None:
    try:
        os.utime(os.path.join(FOLDER, name))
    except FileNotFoundError:
        open(path(name), "a").close()


def touched_at(name: str) -> float:
    try:
        return os.stat(path(name)).st_mtime
    except FileNotFoundError:
        return 0
