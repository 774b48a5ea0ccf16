"""Makes pickled classes fit for other versions of Python: what Python has added to them is made anew on the other side."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import enum
import inspect
import sys
import types
import typing
import weakref
from typing import Any

from .library import cloudpickle

# Modules whose functions end up in classes that somebody else writes.
_MAKERS = ("annotationlib", "collections", "dataclasses", "typing")
# Classes that are as their author wants them. One that comes back with a result stays the same.
_complete: weakref.WeakSet[type] = weakref.WeakSet()
# Classes that were made empty and wait for their state, and dataclasses that wait for such a base.
_empty: weakref.WeakSet[type] = weakref.WeakSet()
_waiting: weakref.WeakKeyDictionary[type, dict[str, Any]] = weakref.WeakKeyDictionary()
# A class knows its subclasses only as long as something else holds them.
_kept: list[type] = []
# Python 3.14 computes annotations when somebody asks for them.
_LATE = ("__annotate_func__", "__annotate__", "__annotations_cache__", "__classdictcell__")


def id_of(value: Any) -> str:
    """How the program knows a class that has sent it to this job."""
    found = cloudpickle._DYNAMIC_CLASS_TRACKER_BY_CLASS.get(value) if isinstance(value, type) else None
    if found is None:
        raise TypeError(f"{value!r} is not plain data")
    return str(found)


def portable(cls: type, reduced: tuple[Any, ...]) -> tuple[Any, ...]:
    """Changes what cloudpickle has made of a class, which is a call of a function, a state, and a function that sets it."""
    _complete.add(cls)
    make, arguments, (members, more), items, pairs, _ = reduced
    extras: dict[str, Any] = {"qualname": cls.__qualname__}
    if isinstance(cls, enum.EnumMeta):
        # Without these, aliases and what `__init__` has set would be lost.
        named: dict[str, Any] = dict(cls.__members__)
        arguments = (*arguments[:3], {name: each.value for name, each in named.items()}, *arguments[4:])
        members = {name: value for name, value in members.items() if name not in named and not _is_sunder(name)}
        extras["members"] = {
            name: {key: value for key, value in vars(each).items() if not key.endswith("_")}
            for name, each in named.items()
        }
    elif "__slots__" in vars(cls) and not issubclass(cls, tuple):
        # Slots cannot be added later, and instances would return with a `__dict__` that this class lacks.
        arguments = (*arguments[:3], {**arguments[3], "__slots__": vars(cls)["__slots__"]}, *arguments[4:])
    # After `python -c`, the author's own functions cannot be told from those that Python has made.
    if sys.argv[:1] != ["-c"]:
        members = _without_made(cls, members, extras)
    return _skeleton, (make, arguments), ((members, more), extras), items, pairs, _set_state


def keep_in_order(subclasses: list[type]) -> None:
    """Makes `__subclasses__()` of their base list them as it does for the client."""
    _kept.extend(subclasses)
    for each in subclasses:
        # This moves it to the end of the list.
        with contextlib.suppress(TypeError, AttributeError):
            each.__bases__ = each.__bases__


def _skeleton(make: Any, arguments: tuple[Any, ...]) -> Any:
    """Makes the empty class without the hooks of classes that were sent too, whose state has the effects already."""
    # Those of an enum begin with its bases, and those of other classes with their metaclass and name.
    hooks = []
    if isinstance(arguments[0], type):
        bases = [each for base in types.resolve_bases(arguments[2]) for each in getattr(base, "__mro__", ())]
        hooks += [(each, "__init_subclass__") for each in bases]
        hooks += [(each, name) for each in arguments[0].__mro__ for name in ("__new__", "__init__")]
    hidden = {(cls, name): vars(cls)[name] for cls, name in hooks if cls in _complete and name in vars(cls)}
    for cls, name in hidden:
        delattr(cls, name)
    try:
        made = make(*arguments)
    finally:
        for (cls, name), hook in hidden.items():
            setattr(cls, name, hook)
    if made not in _complete:
        _empty.add(made)
        # Its state can contain instances of it, which are made before its methods and the true value of this are set.
        if inspect.isabstract(made):
            made.__abstractmethods__ = frozenset()
    return made


def _is_sunder(name: str) -> bool:
    """The bookkeeping of `enum`, which differs between versions of Python."""
    return name[0] == name[-1] == "_" and name[1] != "_" and name not in ("_missing_", "_boundary_")


def _without_made(cls: type, members: dict[str, Any], extras: dict[str, Any]) -> dict[str, Any]:
    """Leaves out what Python has added to a class, and notes in `extras` how to add it again."""
    is_dataclass = "__dataclass_params__" in members
    is_tuple = issubclass(cls, tuple) and "_field_defaults" in members
    own = {
        name: value
        for name, value in members.items()
        if name not in _LATE and not (name.startswith("_") and _is_made(value, is_dataclass or is_tuple))
    }
    if sys.version_info >= (3, 14):
        own["__annotations__"] = _annotations_of(cls)
    if is_dataclass:
        extras["dataclass"] = _parameters_of(members["__dataclass_params__"])
        extras["fields"] = {
            name: (field._field_type.name, field.type, _parameters_of(field))
            for name, field in members["__dataclass_fields__"].items()
            if name in own.get("__annotations__", {})
        }
        for name in ("__dataclass_params__", "__dataclass_fields__"):
            del own[name]
        if own.get("__hash__", own) is None:
            del own["__hash__"]
    elif is_tuple:
        extras["tuple"] = (members["_fields"], cls.__new__.__defaults__)
    return own


def _set_state(cls: Any, state: tuple[Any, dict[str, Any]]) -> Any:
    given, extras = state
    if cls in _complete:
        return cls
    _complete.add(cls)
    cls.__qualname__ = extras["qualname"]
    cloudpickle._class_setstate(cls, given)
    for name, attributes in extras.get("members", {}).items():
        vars(cls[name]).update(attributes)
    if "tuple" in extras:
        names, defaults = extras["tuple"]
        for name, value in vars(collections.namedtuple(cls.__name__, names, defaults=defaults, rename=True)).items():
            if name not in given[0] and name != "__module__":
                setattr(cls, name, value)
    if "dataclass" in extras:
        _waiting[cls] = extras
    _empty.discard(cls)
    # The state of a base can contain its subclass, which then gets here first and would miss the inherited fields.
    for each in sorted(_waiting, key=lambda one: len(one.__mro__)):
        if not any(base in _empty for base in each.__mro__):
            ready = _waiting.pop(each)
            _make_dataclass(each, ready["dataclass"], ready["fields"])
    return cls


def _make_dataclass(cls: Any, parameters: dict[str, Any], fields: dict[str, tuple[str, Any, dict[str, Any]]]) -> None:
    before = dict(vars(cls))
    annotations = getattr(cls, "__annotations__", {})
    # Each field knows its kind. The annotations may be strings, which only the author's module could resolve.
    kinds = {"_FIELD": object, "_FIELD_INITVAR": dataclasses.InitVar, "_FIELD_CLASSVAR": typing.ClassVar}
    cls.__annotations__ = {name: kinds[kind] for name, (kind, _, _) in fields.items()}
    for name, (_, _, field) in fields.items():
        setattr(cls, name, dataclasses.field(**_accepted(dataclasses.field, field)))
    without_slots = {name: value for name, value in parameters.items() if "slot" not in name}
    dataclasses.dataclass(**_accepted(dataclasses.dataclass, without_slots))(cls)
    cls.__annotations__ = annotations
    for name, (_, annotation, _) in fields.items():
        cls.__dataclass_fields__[name].type = annotation
        # A slot, or a value that was set after the class was made.
        if name in before:
            setattr(cls, name, before[name])


def _is_made(value: Any, is_generated: bool) -> bool:
    """Whether Python has put this member into the class, and not its author. It generates those of some classes from text."""
    function = (
        inspect.unwrap(getattr(value, "__func__", value)) if callable(value) or hasattr(value, "__func__") else None
    )
    if not isinstance(function, types.FunctionType) or function.__name__.startswith("_dataclass_"):
        return False
    return (is_generated and function.__code__.co_filename == "<string>") or function.__module__ in _MAKERS


def _annotations_of(cls: type) -> dict[str, Any]:
    try:
        return dict(cls.__annotations__)
    except NameError:
        # Some name names that are only there for type checkers.
        library: Any = sys.modules["annotationlib"]
        return dict(library.get_annotations(cls, format=library.Format.STRING))


def _parameters_of(made: Any) -> dict[str, Any]:
    """The arguments of a call of `dataclass` or `field`."""
    values = {name: getattr(made, name, dataclasses.MISSING) for name in type(made).__slots__}
    return {name: value for name, value in values.items() if value is not dataclasses.MISSING and name != "_field_type"}


def _accepted(function: Any, parameters: dict[str, Any]) -> dict[str, Any]:
    """Without those that this version of Python does not know."""
    known = inspect.signature(function).parameters
    return {name: value for name, value in parameters.items() if name in known}
