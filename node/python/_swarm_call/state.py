"""The variables of the project's modules, classes and functions: how they are addressed, and how a job sets them."""

from __future__ import annotations

import collections
import contextlib
import contextvars
import enum
import importlib
import sys
import threading
import types
from collections.abc import Iterable
from typing import Any

# A module's name, and then those of members: ("config", "Options", "rate").
Path = tuple[str, ...]

_MAPPINGS = (dict, collections.OrderedDict, collections.defaultdict, collections.Counter)
CONTAINERS = (*_MAPPINGS, list, set, bytearray, collections.deque)
# Their content belongs to a thread or a task, and pickle cannot see it.
LOCALS = (contextvars.ContextVar, threading.local)
# The modules that `load` has imported or failed to import, and the objects that `shared` did not find.
_tried: set[str] = set()
_made: dict[Path, Any] = {}


def members(owner: Any) -> dict[str, Any]:
    """The variables of a module, a class or a function, without the bookkeeping of Python."""
    found = {name: value for name, value in list(vars(owner).items()) if not _is_bookkeeping(owner, name, value)}
    if isinstance(owner, types.FunctionType):
        found |= {"__defaults__": owner.__defaults__, "__kwdefaults__": owner.__kwdefaults__}
        for name, cell in _cells(owner).items():
            with contextlib.suppress(ValueError):
                found[name] = cell.cell_contents
    return found


def _is_bookkeeping(owner: Any, name: Any, value: Any) -> bool:
    if not isinstance(name, str) or name == "_abc_impl":
        return True
    if isinstance(value, types.ModuleType):
        return isinstance(owner, types.ModuleType) and value.__name__ == f"{owner.__name__}.{name}"
    if isinstance(owner, enum.EnumMeta) and (isinstance(value, enum.Enum) or name[:1] == name[-1:] == "_"):
        return not isinstance(value, types.FunctionType)
    if name.startswith("__") and name.endswith("__"):
        return not isinstance(value, (types.FunctionType, classmethod, staticmethod)) or name.startswith("__annotate")
    return False


def _cells(function: types.FunctionType) -> dict[str, Any]:
    cells = zip(function.__code__.co_freevars, function.__closure__ or ())
    return {f"<{name}>": cell for name, cell in cells if name != "__class__"}


def is_code(value: Any) -> bool:
    """An object that can be called, such as a model, is data."""
    kinds = (type, types.ModuleType, types.BuiltinFunctionType, types.MethodType)
    return isinstance(value, kinds) or hasattr(type(value), "__get__")


def unwrapped(value: Any) -> Any:
    """The function in a class method or a static method."""
    return value.__func__ if isinstance(value, (classmethod, staticmethod)) else value


def find(path: Path) -> Any:
    """Raises LookupError if there is no such variable."""
    value: Any = sys.modules[path[0]]
    for name in path[1:]:
        owner = unwrapped(value)
        if not hasattr(owner, "__dict__"):
            raise KeyError(name)
        value = vars(owner)[name] if name in vars(owner) else members(owner)[name]
    return value


def shared(path: Path, kind: Any) -> Any:
    """The job's own object of a variable, so that all who hold it still hold the same one."""
    load(path[:1])
    with contextlib.suppress(LookupError):
        found = find(path)
        if type(found) is kind:
            return found
    made = _made.setdefault(path, kind.__new__(kind))
    assign(path, made)
    return made


def load(modules: Iterable[str]) -> None:
    """Imports modules before their variables are set, since an import may change those of others."""
    for name in modules:
        if name in _tried:
            continue
        _tried.add(name)
        # The function may never need this module. If it does, its own import raises the error.
        with contextlib.suppress(Exception, SystemExit):
            importlib.import_module(name)


def assign(path: Path, value: Any) -> None:
    if path[0] not in sys.modules:
        return
    owner, name = unwrapped(find(path[:-1])), path[-1]
    if name.startswith("<"):
        _cells(owner)[name].cell_contents = value
    elif name == "registry" and isinstance(value, types.MappingProxyType) and hasattr(owner, "dispatch"):
        # That of `functools.singledispatch`.
        for kind, function in value.items():
            owner.register(kind, function)
    else:
        setattr(owner, name, value)


def remove(path: Path) -> None:
    if path[0] in sys.modules:
        with contextlib.suppress(AttributeError):
            delattr(unwrapped(find(path[:-1])), path[-1])


def content(value: Any) -> Any:
    """What `fill` takes. Of a `ContextVar` or a `threading.local`, it is what the caller sees."""
    if isinstance(value, contextvars.ContextVar):
        context = contextvars.copy_context()
        return [context[value]] if value in context else []
    if type(value) in _MAPPINGS:
        return dict(value)
    if type(value) in CONTAINERS:
        return bytes(value) if isinstance(value, bytearray) else list(value)
    return dict(vars(value))


def fill(value: Any, new: Any, kept: Iterable[Any]) -> None:
    """Replaces an object's content, except for the keys `kept`."""
    if isinstance(value, contextvars.ContextVar):
        for each in new:
            value.set(each)
        return
    target = value if type(value) in CONTAINERS else vars(value)
    own = {key: target[key] for key in kept if key in target}
    target.clear()
    if isinstance(target, dict):
        for key, each in new.items():
            if key not in kept or key in own:
                target[key] = own.get(key, each)
    elif isinstance(target, set):
        target.update(new)
    else:
        target.extend(new)


class Withheld:
    """Stands for a value that was not sent, so that a job cannot go on with the one that it has replaced."""

    def __init__(self, why: str) -> None:
        self.__why = why

    def _refuse(self, *_: Any, **__: Any) -> Any:
        raise RuntimeError(self.__why)

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("__", "_Withheld")):
            raise AttributeError(name)
        self._refuse()


for _name in (
    "repr str format bool eq ne lt le gt ge call len iter contains getitem setitem enter exit int float index fspath "
    "reduce_ex neg add radd sub rsub mul rmul truediv rtruediv"
).split():
    setattr(Withheld, f"__{_name}__", Withheld._refuse)


def withhold(path: Path, why: str) -> None:
    assign(path, Withheld(why))
