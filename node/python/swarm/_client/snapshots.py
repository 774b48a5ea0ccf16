"""Records the state of the user's modules right after their import.

A job imports them anew, so a call has to bring only what has changed since. All else is computed by the job, which keeps large
tables and secrets here, and lets `DEVICE = "cuda" if … else "cpu"` see the job's GPU.
"""

from __future__ import annotations

import sys
import types
from collections.abc import Iterator
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

from swarm._client import project

Path = tuple[str, ...]


class Snapshot:
    """The identity and the fingerprint of each variable of a module, and of its classes and functions."""

    def __init__(self, module: types.ModuleType, is_late: bool) -> None:
        """`is_late` says that the module was imported before `swarm`, and may have been changed already."""
        from _swarm_call import fingerprints

        self.is_late = is_late
        self.spec = module.__spec__
        self.source = source_of(str(module.__file__))
        self.variables: dict[Path, tuple[int, bytes]] = {}
        # Their ids must not be used again. Other values may be large, and are not kept alive.
        self._code = []
        for path, value in variables(module):
            self.variables[path] = id(value), fingerprints.of(value)
            if isinstance(value, (type, types.FunctionType, classmethod, staticmethod, property)):
                self._code.append(value)


# By the name of the module, in the order in which their imports ended.
taken: dict[str, Snapshot] = {}


def source_of(path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError:
        return b""


def variables(module: types.ModuleType) -> Iterator[tuple[Path, Any]]:
    """Those of a module, and those of the classes and functions that it defines, each after its owner."""
    from _swarm_call import state

    seen: set[int] = set()

    def walk(path: Path, owner: Any) -> Iterator[tuple[Path, Any]]:
        for name, value in state.members(owner).items():
            yield (*path, name), value
            inner = state.unwrapped(value)
            is_class = issubclass(type(inner), type) and inner.__module__ == module.__name__
            is_function = type(inner) is types.FunctionType and inner.__module__ == module.__name__
            if (is_class or is_function) and id(inner) not in seen:
                seen.add(id(inner))
                yield from walk((*path, name), inner)

    return walk((module.__name__,), module)


def of(module: types.ModuleType) -> Snapshot:
    found = taken.get(module.__name__)
    # A reload gives a module a new spec.
    if found is None or found.spec is not module.__spec__:
        found = _take(module, is_late=True)
    return found


def _take(module: types.ModuleType, is_late: bool) -> Snapshot:
    taken.pop(module.__name__, None)
    taken[module.__name__] = Snapshot(module, is_late)
    return taken[module.__name__]


def _try_to_take(module: Any, is_late: bool) -> None:
    # The user's objects can raise anything, and that must not end an import. A call tries again.
    try:
        _take(module, is_late)
    except Exception:
        pass


class _ImportingSpec(ModuleSpec):
    """Notices the end of an import, also of one that has begun before `swarm` was imported. Python has no event for that."""

    def __setattr__(self, name: str, value: Any) -> None:
        super().__setattr__(name, value)
        if name == "_initializing" and not value:
            self.__class__ = ModuleSpec  # type: ignore[assignment]
            if self.name in sys.modules:
                _try_to_take(sys.modules[self.name], is_late=False)


class _Finder:
    """Stands right before Python's finder of files, and finds what that would."""

    @staticmethod
    def find_spec(name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        after = sys.meta_path[sys.meta_path.index(_Finder) + 1 :]
        spec = PathFinder.find_spec(name, path, target) if after[:1] == [PathFinder] else None
        if type(spec) is ModuleSpec and target is None and project.is_own_file(name, spec.origin):
            spec.__class__ = _ImportingSpec
        return spec


def watch() -> None:
    """Takes a snapshot of each module of the user, now or when its import ends."""
    if _Finder not in sys.meta_path and PathFinder in sys.meta_path:
        sys.meta_path.insert(sys.meta_path.index(PathFinder), _Finder)
    for module in project.own_modules().values():
        spec = module.__spec__
        if type(spec) is ModuleSpec and getattr(spec, "_initializing", False):
            spec.__class__ = _ImportingSpec
        else:
            _try_to_take(module, is_late=True)
