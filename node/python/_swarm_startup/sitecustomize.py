"""Keeps the job's packages out of a venv that the job creates, which inherits them through `PYTHONPATH`.

This folder comes first in Swarm's part of `PYTHONPATH`, see `node/lease/sandbox/spec.ts`.
"""

import os
import site
import sys

from _swarm_startup import run_next_sitecustomize

SWARM = os.path.dirname(os.path.dirname(__file__))
PACKAGES = os.path.join(os.path.dirname(SWARM), "env")


def _is_own_venv() -> bool:
    # The stamp marks the managed environment and Ray's copies of it. `uv run --with` extends it, and so runs its `.pth`.
    is_managed = os.path.isfile(os.path.join(sys.prefix, "swarm-environment.json")) or "_swarm_site" in sys.modules
    return sys.prefix != sys.base_prefix and not is_managed


def _isolate() -> None:
    # The job's packages count as those of the system. Swarm's modules stay, since Ray's processes import them.
    kept = (PACKAGES, SWARM) if sys.base_prefix in site.PREFIXES else (SWARM,)
    inherited = [path for path in kept if path in sys.path]
    sys.path[:] = [path for path in sys.path if path not in (PACKAGES, SWARM)]
    own = [at for at, path in enumerate(sys.path) if path.startswith(sys.prefix + os.sep)]
    at = own[-1] + 1 if own else len(sys.path)
    sys.path[at:at] = inherited


if _is_own_venv():
    _isolate()
run_next_sitecustomize(__file__)
