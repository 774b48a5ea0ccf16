"""Pickles exceptions so that they arrive with their arguments, attributes and text."""

from __future__ import annotations

import inspect
import pickle
from typing import Any


def reduce(error: BaseException) -> Any:
    """Python would call the class with `args`, which many classes do not take, or format a second time."""
    kind = type(error)
    base = _builtin_base(kind)
    if kind.__reduce__ is not base.__reduce__ or kind.__reduce_ex__ is not base.__reduce_ex__:
        return NotImplemented
    slots = (name for each in kind.__mro__ for name, member in vars(each).items() if inspect.ismemberdescriptor(member))
    # `obj` is whatever lacked an attribute, and the others cannot be set.
    names = set(slots) - {"obj", "__suppress_context__", "exceptions", "message"}
    fields = {name: getattr(error, name) for name in sorted(names) if getattr(error, name, None) is not None}
    return exception, (kind, error.args, {}), (vars(error), fields), None, None, set_exception


def _builtin_base(kind: type) -> Any:
    return next(each for each in kind.__mro__ if each.__module__ == "builtins")


def exception(kind: type[BaseException], args: tuple[Any, ...], members: dict[str, Any]) -> BaseException:
    """Also of a class that takes other arguments than it passes on."""
    if not issubclass(kind, BaseException):
        raise pickle.UnpicklingError(f"{kind!r} is not an exception")
    try:
        made: BaseException = _builtin_base(kind).__new__(kind, *args)
    except TypeError:
        made = kind.__new__(kind, *args)
    made.args = args
    made.__dict__.update(members)
    return made


def set_exception(error: BaseException, given: tuple[dict[str, Any], dict[str, Any]]) -> None:
    members, fields = given
    if not isinstance(error, BaseException):
        raise pickle.UnpicklingError(f"{error!r} is not an exception")
    error.__dict__.update(members)
    for name, value in fields.items():
        if inspect.ismemberdescriptor(getattr(type(error), name, None)):
            getattr(type(error), name).__set__(error, value)
