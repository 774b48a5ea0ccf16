"""Imports torch once, and forks a rank for each line of its input. Importing takes longer than most test programs."""

from __future__ import annotations

import gc
import importlib
import json
import os
import runpy
import select
import signal
import sys
from typing import Any


def serve() -> dict[str, Any]:
    """Returns only in a child. Reports `[directory, pid]` at its start, and `[directory, pid, code]` at its end."""
    children: dict[int, str] = {}
    requests = open(0, "rb", buffering=0, closefd=False)
    while True:
        if select.select([requests], [], [], 0.02)[0]:
            if not (line := requests.readline()):
                for pid in children:
                    os.kill(pid, signal.SIGKILL)
                os._exit(0)
            request = json.loads(line)
            if (pid := os.fork()) == 0:
                return request
            children[pid] = request["dir"]
            print(json.dumps([children[pid], pid]), flush=True)
        pid, status = os.waitpid(-1, os.WNOHANG) if children else (0, 0)
        if pid:
            print(json.dumps([children.pop(pid), pid, os.waitstatus_to_exitcode(status)]), flush=True)


for name in sys.argv[1:]:
    importlib.import_module(name)
gc.freeze()
request = serve()
os.chdir(request["dir"])
os.environ.update(request["env"])
log = os.open("log", os.O_WRONLY | os.O_APPEND)
os.dup2(log, 1)
os.dup2(log, 2)
sys.argv = ["train.py"]
if os.environ["SWARM_SYNC"]:
    from _swarm_sync import import_hooks

    for name, hook in import_hooks(os.environ["SWARM_SYNC"]).items():
        if name in sys.modules:
            hook(sys.modules[name])
runpy.run_path("train.py", run_name="__main__")
