"""Lets a Ray worker serve a driver whose sandbox has another root. Ray assumes that all nodes have the same paths."""

from __future__ import annotations

import os
import pkgutil
import re
import sys
from typing import Any

from _swarm_root import ANY_ROOT, ROOT, localized, placed

_SEARCHES = frozenset(("glob.glob", "os.walk", "pathlib.Path.glob", "pathlib.Path.rglob"))
_guarded: set[str] = set()


def install(context: Any) -> None:
    deserialize = context.RuntimeEnvContext.deserialize

    def with_own_paths(text: str) -> Any:
        made = deserialize(text)
        made.py_executable = _own(made.py_executable)
        made.env_vars = {name: ":".join(map(_own, value.split(":"))) for name, value in made.env_vars.items()}
        return made

    context.RuntimeEnvContext.deserialize = staticmethod(with_own_paths)
    sys.path_hooks.insert(0, _finder)


def _own(path: str) -> str:
    # The host may have a /work or /data too, for example with its Python.
    return placed(path) if ROOT and os.path.exists(placed(path)) and placed(path) != path else localized(path)


def _finder(path: str) -> Any:
    """Ray adds the driver's working directory and that of its script to the module path."""
    own = _own(path)
    if own == path:
        raise ImportError
    sys.path[:] = [own if each == path else each for each in sys.path]
    root = re.match(ANY_ROOT, path)
    _guard(root[0] if root else "")
    return pkgutil.get_importer(own)


def _guard(root: str) -> None:
    """Opening a path of the driver fails, but a search below one would just find nothing."""
    if root in _guarded:
        return
    _guarded.add(root)
    folders = tuple(f"{root}/{name}/" for name in ("work", "data", "ray"))

    def refuse_search(event: str, args: tuple[Any, ...]) -> None:
        if event in _SEARCHES and f"{args[0]}/".startswith(folders) and not str(args[0]).startswith(sys.base_prefix):
            raise RuntimeError(
                f"{args[0]} is a path on the driver's provider, and this task runs on another. Use a relative path, "
                "read $SWARM_DATA or $SWARM_OUTPUT inside the task, or add `--isolation paths` to `swarm run`"
            )

    sys.addaudithook(refuse_search)
