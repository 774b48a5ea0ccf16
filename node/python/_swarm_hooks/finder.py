"""The one import hook of a job: calls functions with modules that the program has just imported."""

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any, NoReturn

    Hook = Callable[[Any], None]

_hooks: "dict[str, list[Hook]]" = {}


def observe(name: str, hook: "Hook") -> None:
    """Adds a hook that the program can do without. The library may be too old, or be the job's own module."""

    def call(module: "Any") -> None:
        from contextlib import suppress

        with suppress(Exception):
            hook(module)

    _hooks.setdefault(name, []).append(call)


def require(name: str, hook: "Hook") -> None:
    """Adds a hook that a right result depends on."""

    def call(module: "Any") -> None:
        try:
            hook(module)
        except Exception as error:
            stop(f"cannot adapt {name} to this job: {error!r}. Try another version of its package with --with")

    _hooks.setdefault(name, []).append(call)


def lazy(file: str, function: str) -> "Hook":
    return lambda module: getattr(__import__(file, fromlist=[function]), function)(module)


def stop(cause: str) -> "NoReturn":
    """An exception would not do: `site` ignores it, and so does a program around an optional import."""
    try:
        sys.stderr.write(f"swarm: {cause}\n")
        sys.stderr.flush()
        sys.stdout.flush()
    finally:
        os._exit(1)


class _Finder:
    def __init__(self) -> None:
        self._searching: set[str] = set()

    def find_spec(self, name: str, path: "Any" = None, target: "Any" = None) -> "Any":
        # Other finders also ask all of `sys.meta_path`.
        if name not in _hooks or name in self._searching:
            return None
        self._searching.add(name)
        try:
            later = sys.meta_path[sys.meta_path.index(self) + 1 :] if self in sys.meta_path else []
            specs = (finder.find_spec(name, path, target) for finder in later if hasattr(finder, "find_spec"))
            spec = next(filter(None, specs), None)
        finally:
            self._searching.discard(name)
        if spec is not None and hasattr(spec.loader, "exec_module"):
            _call_hooks_after(spec.loader, name)
        return spec


def _call_hooks_after(loader: "Any", name: str) -> None:
    execute = loader.exec_module

    def exec_module(module: "Any") -> None:
        execute(module)
        # The loader of a zip file serves all of its modules.
        if module.__name__ == name:
            for hook in _hooks[name]:
                hook(module)

    loader.exec_module = exec_module


sys.meta_path.insert(0, _Finder())
