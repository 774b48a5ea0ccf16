"""What a job notes about a call, so that the client can name the differences from a local call."""

from __future__ import annotations

import contextlib
import inspect
import itertools
import sys
import types
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from . import fingerprints, pickling, state
from .library import cloudpickle

# How far `outlines` looks into a value.
_OUTLINE_DEPTH, _OUTLINE_ITEMS = 2, 50


def imported(paths: Sequence[state.Path]) -> dict[str, str]:
    """Fingerprints of variables that the job has computed by importing their modules."""
    return {name: fingerprints.portable(value, pickling.WORK) for name, value in _variables(paths)}


def visible(function: Any, args: Sequence[Any], kwargs: Mapping[str, Any], paths: Sequence[state.Path]) -> dict[str, bytes]:
    """Fingerprints of what the caller of a local call would see changed, by the words for it."""
    return {name: fingerprints.of(value) for name, value in _values(function, args, kwargs, paths).items()}


def outlines(function: Any, paths: Sequence[state.Path]) -> dict[str, Any]:
    """Like `visible` for the variables, but coarse, so that it is quick also if they hold a large model."""
    return {name: _outline(value, _OUTLINE_DEPTH) for name, value in _values(function, (), {}, paths).items()}


def _outline(value: Any, depth: int) -> Any:
    """Shows a counter that has gone up and a list that has grown."""
    kind = type(value)
    if kind in fingerprints.SCALARS:
        # NaN does not equal itself.
        return repr(value) if kind in (float, complex) else value
    if kind is types.SimpleNamespace or (kind.__module__ == "__main__" and hasattr(value, "__dict__")):
        value = vars(value)
    elif kind not in state.CONTAINERS:
        return id(kind)
    items = value.values() if isinstance(value, dict) else value
    return len(value), [_outline(each, depth - 1) for each in list(itertools.islice(items, _OUTLINE_ITEMS if depth else 0))]


def _values(function: Any, args: Sequence[Any], kwargs: Mapping[str, Any], paths: Sequence[state.Path]) -> dict[str, Any]:
    values = {f"argument {at}": each for at, each in enumerate(args, 1)}
    values |= {f"the argument `{name}`": each for name, each in kwargs.items()}
    if isinstance(function, types.MethodType):
        values["the argument `self`"] = function.__self__
    values |= {f"the variable `{name}`": each for name, each in _captured(function, set())}
    values |= {f"the variable `{name}`": each for name, each in _variables(paths)}
    return values


def _variables(paths: Sequence[state.Path]) -> Iterator[tuple[str, Any]]:
    for path in paths:
        with contextlib.suppress(LookupError):
            if path[0] in sys.modules:
                yield ".".join(path), state.find(path)


def _captured(function: Any, seen: set[int]) -> Iterator[tuple[str, Any]]:
    """The variables of the script that a function and its helpers use."""
    function = getattr(function, "__func__", function)
    if id(function) in seen or not inspect.isfunction(function) or function.__globals__.get("__name__") != "__main__":
        return
    seen.add(id(function))
    names = cloudpickle._extract_code_globals(function.__code__)
    values = {name: function.__globals__[name] for name in names if name in function.__globals__}
    values |= zip(function.__code__.co_freevars, map(cloudpickle._get_cell_contents, function.__closure__ or ()))
    for name, value in values.items():
        yield name, value
        if inspect.isfunction(value):
            yield from _captured(value, seen)
