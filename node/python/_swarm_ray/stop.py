"""Limits `ray stop` to what the program has started.

Ray kills its processes by name. To the node, the end of the job's own cluster would look like the provider's failure.
"""

from __future__ import annotations

import contextlib
import os
import sys
from typing import Any


def install(scripts: Any) -> None:
    stop = scripts.stop.callback
    psutil = scripts.psutil
    all_processes = psutil.process_iter

    def stop_own(*args: Any, **options: Any) -> Any:
        print("swarm: in a job, `ray stop` stops only clusters that the program started.", file=sys.stderr, flush=True)
        own = set()
        for process in all_processes():
            with contextlib.suppress(psutil.Error, OSError):
                if _is_of_program(process.environ()):
                    # Ray's workers and agents overwrite their variables when they set their titles.
                    own.update([process, *process.children(recursive=True)])
        psutil.process_iter = lambda *_, **__: iter(own)
        try:
            return stop(*args, **options)
        finally:
            psutil.process_iter = all_processes

    scripts.stop.callback = stop_own


def _is_of_program(env: dict[str, str]) -> bool:
    # Without a PID namespace, the programs of other jobs are visible too.
    return "SWARM_IN_PROGRAM" in env and env.get("SWARM_ROOT") == os.environ.get("SWARM_ROOT")
