"""Answers each line of JSON from the node with one of its own. `runtime/setup-recorder.ts` is the other side."""

from __future__ import annotations

import json
import os
import stat
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(__file__)))

from _swarm_files import prepared
from _swarm_root import ROOT, WORK
from _swarm_setup import inputs, snapshot, state
from _swarm_setup.reads import ReadWatcher


def answer(**fields: object) -> None:
    print(json.dumps(fields), flush=True)


def main() -> None:
    orders = sys.stdin.buffer
    setup = json.loads(orders.readline())
    local_paths = setup.get("localPaths", {})
    before, orphans, drivers = state.scan(local_paths.values()), state.orphans(), state.ray_drivers()
    subdir = setup.get("subdir", "")
    missing = [pattern for pattern in setup["inputs"] if not inputs.matches(pattern, subdir)]
    # The files that the script names are inputs too, by either of their paths.
    script = setup["script"].replace(local_paths.get("project", WORK) + "/", f"{ROOT}/work/")
    is_build = setup.get("isBuild", False)
    digest = inputs.build_digest(before, subdir) if is_build else inputs.digest(script, setup["inputs"], before, subdir)
    folders = (path for path, mark in before.items() if path.startswith(f"{WORK}/") and stat.S_ISDIR(mark[0]))
    watcher = ReadWatcher([WORK, *folders]) if is_build else None
    answer(digest=digest, missing=missing)
    while json.loads(orders.readline()) == "restore":
        answer(isRestored=snapshot.restore(orders))

    read = set() if watcher is None else watcher.stop()
    # Before the scan, since a process could write after it and then end.
    is_running = bool(state.orphans() - orphans)
    after = state.scan(local_paths.values())
    changed = state.changed(before, after)
    deleted = [path for path in before if path not in after]
    answer(files=prepared.record(changed, deleted))

    orders.readline()
    if read is None:
        raise snapshot.NotKept("the files that the build has read are unknown")
    # Ray starts while the project is built.
    if is_running and not is_build:
        raise snapshot.NotKept("the script left a process running")
    if state.ray_drivers() - drivers:
        raise snapshot.NotKept("the script used Ray")
    made = snapshot.Snapshot(changed, deleted, read)
    answer(sizeBytes=made.size)
    made.write(sys.stdout.buffer)


if __name__ == "__main__":
    try:
        main()
    except (snapshot.NotKept, OSError, EOFError, ValueError) as error:
        answer(problem=str(error))
        sys.exit(1)
