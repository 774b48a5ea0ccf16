"""Keeps the job's packages out of a venv that the job creates, which inherits them through `PYTHONPATH`.

This folder comes first in Swarm's part of `PYTHONPATH`, see `node/lease/sandbox/spec.ts`.
"""

import os
import site
import sys

from _swarm_startup import run_next_sitecustomize

SWARM = os.path.dirname(os.path.dirname(__file__))
VENV = os.path.join(os.path.dirname(SWARM), "env")
LAYER = os.path.join(os.path.dirname(SWARM), "layer", "")


def _is_managed(prefix: str) -> bool:
    """The stamp marks the managed environment and Ray's copies of it."""
    return os.path.isfile(os.path.join(prefix, "swarm-environment.json"))


def _is_own_venv() -> bool:
    # `uv run --with` extends the managed environment, and so runs its `.pth`.
    return sys.prefix != sys.base_prefix and "_swarm_site" not in sys.modules


def _isolate() -> None:
    # The job's packages count as those of the system. Swarm's modules stay, since Ray's processes import them.
    system = site.getsitepackages([VENV]) if sys.base_prefix in site.PREFIXES else []
    inherited = [*filter(os.path.isdir, system), SWARM]
    sys.path[:] = [path for path in sys.path if path != SWARM and not path.startswith(LAYER)]
    own = [at for at, path in enumerate(sys.path) if path.startswith(sys.prefix + os.sep)]
    at = own[-1] + 1 if own else len(sys.path)
    sys.path[at:at] = inherited


__import__("_swarm_hooks")
if _is_managed(sys.prefix):
    # A managed environment that the node cannot write to has no `.pth` file for this.
    __import__("_swarm_site")
elif _is_own_venv():
    _isolate()
run_next_sitecustomize(__file__)
