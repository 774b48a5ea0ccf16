"""Lets a Ray worker serve a driver whose sandbox has another root. Ray assumes that all nodes have the same paths."""

from __future__ import annotations

import os
import pkgutil
import re
import shlex
import sys
from typing import Any

from _swarm_root import ROOT, localized, placed


def install(context: Any) -> None:
    deserialize = context.RuntimeEnvContext.deserialize

    def with_own_paths(text: str) -> Any:
        made = deserialize(text)
        python = _own(made.py_executable)
        # Ray puts this into a shell line as it is, and the provider's home may have a space.
        made.py_executable = shlex.quote(python) if os.path.isfile(python) else python
        made.env_vars = {name: ":".join(map(_own, value.split(":"))) for name, value in made.env_vars.items()}
        return made

    context.RuntimeEnvContext.deserialize = staticmethod(with_own_paths)
    sys.path_hooks.insert(0, _finder)


def spill_here(external_storage: Any) -> None:
    """Up to Ray 2.54, every node spills objects to the head's folder."""
    original = external_storage.FileSystemStorage.__init__

    def init(self: Any, node_id: str, directory_path: Any, *args: Any, **options: Any) -> None:
        if isinstance(directory_path, str):
            directory_path = re.sub(r"^.*(?=/ray/t/session_)", ROOT, directory_path)
        original(self, node_id, directory_path, *args, **options)

    external_storage.FileSystemStorage.__init__ = init


def _own(path: str) -> str:
    # The host may have a /work or /data too, for example with its Python.
    return placed(path) if ROOT and os.path.exists(placed(path)) and placed(path) != path else localized(path)


def _finder(path: str) -> Any:
    """Ray adds the driver's working directory and that of its script to the module path."""
    own = _own(path)
    if own == path:
        raise ImportError
    sys.path[:] = [own if each == path else each for each in sys.path]
    __import__("_swarm_hooks.searches")
    return pkgutil.get_importer(own)
