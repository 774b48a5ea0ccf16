"""Pickles objects of the standard library and numpy that cloudpickle cannot, or of which it loses a part."""

from __future__ import annotations

import dataclasses
import functools
import gc
import sys
import types
import typing
from collections.abc import Iterable
from typing import Any

from .library import cloudpickle

_CACHE = type(functools.cache(len))
_DISPATCHER = functools.singledispatch(len).__code__  # type: ignore[attr-defined]
# Python compares these by identity.
_MARKERS = {id(getattr(dataclasses, name)): name for name in ("MISSING", "KW_ONLY") if hasattr(dataclasses, name)}


def of_wrapper(value: Any, is_replacement: bool) -> tuple[Any, ...] | None:
    """Makes a wrapper anew around its function, unless the job can import it. A cache arrives empty."""
    if id(value) in _MARKERS:
        return getattr, (dataclasses, _MARKERS[id(value)], None)
    if type(value) is typing.ForwardRef:
        # It holds bytecode.
        return typing.ForwardRef, (value.__forward_arg__,)
    if type(value) is functools.cached_property:
        return functools.cached_property, (value.func,), {"attrname": value.attrname}
    is_dispatcher = isinstance(value, types.FunctionType) and value.__code__ is _DISPATCHER
    if not (is_dispatcher or isinstance(value, _CACHE)) or (_is_importable(value) and not is_replacement):
        return None
    if is_dispatcher:
        return functools.singledispatch, (value.__wrapped__,), dict(value.registry), None, None, _register
    attributes = {name: each for name, each in vars(value).items() if name != "cache_parameters"}
    return _cached, (value.__wrapped__, value.cache_parameters()), attributes


def caches_mutable(value: Any) -> bool:
    """Whether a value is a cache of `functools` with a result that its callers can have changed."""
    if not isinstance(value, _CACHE) or value.cache_info().currsize == 0:
        return False
    # A cache shows its entries only to the garbage collector: a bounded one directly, another one in a dict.
    held = [each for each in gc.get_referents(value) if each is not vars(value)]
    tables = [each for each in held if type(each) is dict]
    if value.cache_info().maxsize is None:
        held = [each for table in tables for each in table.values()]
    else:
        links = [table for table in tables if any(type(each).__name__ == "_lru_list_elem" for each in table.values())]
        held = [each for each in held if not any(each is table for table in links)]
    data = [each for each in held if not isinstance(each, (type, types.FunctionType, types.ModuleType))]
    return any(type(each).__hash__ is None or hasattr(each, "__dict__") for each in data)


def _is_importable(value: Any) -> bool:
    found = cloudpickle._lookup_module_and_qualname(value)
    return found is not None and not cloudpickle._is_registered_pickle_by_value(found[0])


def _cached(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def _register(dispatcher: Any, registry: dict[type, Any]) -> None:
    for kind, function in registry.items():
        dispatcher.register(kind, function)


def share_memory(arrays: Iterable[Any]) -> bool:
    """Whether one of these numpy arrays overlaps the largest one with the same base. Pickle makes a copy of each."""
    groups: dict[int, list[Any]] = {}
    for each in arrays:
        groups.setdefault(id(each if each.base is None else each.base), []).append(each)
    for group in groups.values():
        *others, largest = sorted(group, key=lambda each: each.nbytes)
        if any(sys.modules["numpy"].may_share_memory(each, largest, max_work=1000) for each in others):
            return True
    return False


def of_attribute_dict(value: Any) -> tuple[Any, ...] | None:
    """After `self.__dict__ = self`, attributes and items are the same. Pickle would make two copies."""
    kind: Any = type(value)
    if not isinstance(value, dict) or getattr(value, "__dict__", None) is not value:
        return None
    if hasattr(kind, "__setstate__") or kind.__setattr__ is not dict.__setattr__:
        return None
    reduced: Any = value.__reduce_ex__(5)
    return *reduced[:2], (None, {"__dict__": value}), *reduced[3:]


def of_masked_array(value: Any) -> tuple[Any, ...] | None:
    """numpy's own pickle forgets that a mask is hard, or that there is none."""
    ma = sys.modules.get("numpy.ma")
    if ma is None or type(value) is not getattr(ma, "MaskedArray", None):
        return None
    return masked_array, (value.data, None if value.mask is ma.nomask else value.mask, value._fill_value, value.hardmask)


def masked_array(data: Any, mask: Any, fill_value: Any, is_hard: bool) -> Any:
    import numpy.ma

    made = numpy.ma.MaskedArray(data, numpy.ma.nomask if mask is None else mask, hard_mask=is_hard)
    made._fill_value = fill_value
    return made
