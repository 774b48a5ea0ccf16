"""Chains Swarm's `sitecustomize` to the next one. Any Python of a job may run this, including an old one."""

import os
import sys
from importlib.machinery import PathFinder


def run_next_sitecustomize(file: str) -> None:
    """Runs the `sitecustomize` that `file` hides, because Python itself runs only the first one on its path."""
    folder = os.path.dirname(file)
    at = sys.path.index(folder) if folder in sys.path else 0
    # The next module may look for a further one in the same way, and must not find `file` again.
    sys.path[:] = [path for path in sys.path if path != folder]
    spec = PathFinder.find_spec("sitecustomize", sys.path[at:])
    if spec is not None and spec.origin is not None and spec.loader is not None:
        from importlib.util import module_from_spec

        module = sys.modules["sitecustomize"] = module_from_spec(spec)
        spec.loader.exec_module(module)
