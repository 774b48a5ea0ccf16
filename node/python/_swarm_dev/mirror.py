"""Answers the requests of `node/app/cli/dev-sync/remote-tree.ts` in their order: `mirror.py WORK SENT LAYER`.

Requests and answers are lines of JSON. Blocks of content follow a `put`, each behind its length in four bytes, and an
empty one ends them.
"""

from __future__ import annotations

import base64
import functools
import io
import json
import os
import signal
import stat
import sys
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import _swarm_root
from _swarm_dev import activity, state, tree
from _swarm_files import changes, volumes

WORK, SENT, LAYER = sys.argv[1:]
WORK = _swarm_root.WORK if WORK == "/work" else WORK
WRITER = state.path(state.WRITER)
INPUT_BYTES = 64 << 10


def check_writer() -> None:
    """Old edits may still arrive over a connection that the requester has replaced."""
    with open(WRITER, "rb", buffering=0) as file:
        if file.read(32) != b"%d" % os.getpid():
            sys.exit("another process syncs this session")


class Input(io.RawIOBase):
    """Sends the answers only before it waits for more requests, so that those of one batch share a frame."""

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        sys.stdout.flush()
        count = os.readv(0, [buffer])
        check_writer()
        state.touch(state.HEARTBEAT)
        return count


INPUT = io.BufferedReader(Input(), INPUT_BYTES)


def receive(count: int) -> bytes:
    data = INPUT.read(count)
    if len(data) < count:
        sys.exit("the connection was lost")
    return data


def blocks() -> Iterator[bytes]:
    while size := int.from_bytes(receive(4), "big"):
        yield receive(size)


@functools.lru_cache(maxsize=1)
def volume_prefixes() -> tuple[str, ...]:
    return tuple(f"{place}/" for place in volumes.mount_points())


def is_in_volume(path: str) -> bool:
    """Other jobs share its files, so local edits must neither replace nor delete them."""
    return os.path.join(WORK, path, "").startswith(volume_prefixes())


def put(path: str, version: str, replaces: list[str]) -> dict[str, Any]:
    content, edit = blocks(), tree.Edit(path, version, replaces)
    answer: dict[str, Any] = {"kept": edit.kept}
    try:
        if not is_in_volume(path):
            answer["isDone"] = edit.apply(content)
        elif version in ("", "d"):
            answer["isDone"] = True
        else:
            raise OSError("it lies in a volume; list that directory in .swarmignore")
        state.touch(state.USED)
    except OSError as error:
        answer.update(isDone=False, problem=error.strerror or str(error))
    for _ in content:
        pass
    return answer


def status(use: bool) -> dict[str, Any]:
    if use:
        state.touch(state.USED)
    shells = [int(name[len(state.SHELL) :]) for name in os.listdir(state.FOLDER) if name.startswith(state.SHELL)]
    programs = [line[:200] for line in activity.programs().values()]
    # Users get the same short path for every project, if it leads there.
    work = "/work" if _swarm_root.without_work_link("/work") == WORK else WORK
    return {"work": work, "isReady": state.touched_at(state.READY) > 0, "shells": sorted(shells), "programs": programs}


def read(path: str, offset: int, count: int) -> str:
    """Empty if the file cannot be read, which must not fail the other files of its batch."""
    try:
        with open(path, "rb") as file:
            file.seek(offset)
            return base64.b64encode(file.read(count)).decode()
    except OSError:
        return ""


def touched() -> list[str]:
    """The uploaded paths that were written to or deleted since."""
    written = (path for path, _ in changes.changed(WORK, SENT, LAYER) if os.path.lexists(os.path.join(SENT, path)))
    return [*written, *changes.deleted(WORK, SENT)]


def set_times(entries: list[tuple[str, str, float]]) -> None:
    for path, version, mtime_ms in entries:
        if not is_in_volume(path):
            tree.set_time(path, version, mtime_ms)


def changed() -> list[tuple[str, int | None, float]]:
    """The path, size and time of each changed file and link, and of each new directory, which has no size."""
    found: list[tuple[str, int | None, float]] = []

    def add_folder(path: str, info: os.stat_result) -> None:
        if stat.S_ISDIR(info.st_mode) and not changes.is_generated(path):
            found.append((path, None, info.st_mtime * 1000))

    for path, info in changes.changed(WORK, SENT, LAYER, onskip=add_folder):
        found.append((path, info.st_size, info.st_mtime * 1000))
    return found


OPERATIONS: dict[str, Any] = {
    "put": put,
    "times": set_times,
    "status": status,
    "read": lambda ranges: [read(*each) for each in ranges],
    "touched": touched,
    "tell": activity.broadcast,
    "uploaded": lambda: list(tree.listing(SENT)),
    "versions": lambda paths: [tree.version_of(path) for path in paths],
    "changed": changed,
    "missing": lambda paths: [path for path in paths if not os.path.lexists(path)],
}


def main() -> None:
    # This removes a file that is half written.
    signal.signal(signal.SIGHUP, lambda *_: sys.exit(1))
    os.chdir(WORK)
    with open(WRITER, "w") as file:
        file.write(str(os.getpid()))
    for line in INPUT:
        check_writer()
        name, *arguments = json.loads(line)
        print(json.dumps(OPERATIONS[name](*arguments)))


try:
    main()
except OSError as failure:
    sys.exit(str(failure))
