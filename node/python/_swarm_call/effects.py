"""What a job notes about a call, so that the client can name the differences from a local call."""

from __future__ import annotations

import contextlib
import functools
import itertools
import sys
import types
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from . import classes, contents, fingerprints, pickling, state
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


def data(function: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, tuple[Any, list[bytes | int]]]:
    """Each argument with the data that it has now."""
    return {name: (each, contents.of(each)) for name, each in _arguments(function, args, kwargs).items()}


def unreturned(before: Mapping[str, tuple[Any, list[bytes | int]]], changed: Sequence[str], value: Any) -> list[str]:
    """The changed arguments whose new data the caller never sees. `before` is their `data` before the call."""
    return [name for name, (each, marks) in before.items() if name in changed and contents.is_lost(marks, each, value)]


def _arguments(function: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any]:
    values = {f"argument {at}": each for at, each in enumerate(args, 1)}
    values |= {f"the argument `{name}`": each for name, each in kwargs.items()}
    if isinstance(function, functools.partial):
        values |= {f"argument {at} of the partial": each for at, each in enumerate(function.args, 1)}
        values = {f"the argument `{name}`": each for name, each in function.keywords.items()} | values
        function = function.func
    if isinstance(function, types.MethodType):
        values["the argument `self`"] = function.__self__
    elif not state.is_code(function):
        values["the argument `self`"] = function
    # These cannot change, and a long text or `bytes` would be hashed for nothing.
    return {name: each for name, each in values.items() if type(each) not in fingerprints.SCALARS}


def _values(function: Any, args: Sequence[Any], kwargs: Mapping[str, Any], paths: Sequence[state.Path]) -> dict[str, Any]:
    values = _arguments(function, args, kwargs)
    for name, each in _captured():
        values.setdefault(f"the variable `{name}`", each)
    values |= {f"the variable `{name}`": each for name, each in _variables(paths)}
    return values


def _variables(paths: Sequence[state.Path]) -> Iterator[tuple[str, Any]]:
    for path in paths:
        with contextlib.suppress(LookupError):
            if path[0] in sys.modules:
                yield ".".join(path), state.find(path)


@functools.cache
def _sent() -> tuple[list[types.FunctionType], list[type]]:
    """The code that came with the call. That of a map's later items is left out, so that their variables do not look new."""
    return list(pickling.received), list(classes._complete)


def _captured() -> Iterator[tuple[str, Any]]:
    """The variables of the functions and classes that were sent by value, however the call reaches them."""
    functions, kinds = _sent()
    for function in functions:
        variables = function.__globals__
        # Those of an imported module are watched by their paths.
        if getattr(sys.modules.get(variables.get("__name__", "")), "__dict__", None) is not variables:
            names = cloudpickle._extract_code_globals(function.__code__)
            yield from ((name, variables[name]) for name in names if name in variables)
        yield from zip(function.__code__.co_freevars, map(cloudpickle._get_cell_contents, function.__closure__ or ()))
    for kind in kinds:
        yield from ((f"{kind.__name__}.{name}", each) for name, each in state.members(kind).items() if not state.is_code(each))
