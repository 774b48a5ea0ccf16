"""The data in a value: its arrays, and the numbers and texts in its containers and attributes.

State that merely using an object changes is no data: an attribute that is a switch, the device of a tensor, and the
inside of iterators, random generators and other objects that do not show attributes.
"""

from __future__ import annotations

import collections
import contextlib
import pickle
import warnings
from collections.abc import Iterator
from typing import Any

from . import fingerprints, state

_VALUES = (*fingerprints.SCALARS, bytearray)


def of(value: Any) -> list[bytes | int]:
    """A mark for each piece of data, which a copy of it has too. Those of arrays are bytes."""
    marks: list[bytes | int] = []
    # It holds the parts, so that no other object gets the id of a temporary one.
    seen: dict[int, Any] = {}
    waiting = [value]
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        while waiting:
            part = waiting.pop()
            if type(part) not in _VALUES and id(part) not in seen:
                seen[id(part)] = part
                with contextlib.suppress(Exception):
                    marks += _marks(part, waiting)
    return marks


def is_lost(before: list[bytes | int], argument: Any, result: Any) -> bool:
    """Whether the data of an argument has changed, and the result has none of the new data."""
    after = of(argument)
    if after == before or id(argument) in fingerprints.parts_of(result):
        return False
    # After a removal, what is left is the new data.
    new = set(after).difference(before) or set(after)
    # A score that a model has noted does not stand for its weights.
    return ({mark for mark in new if isinstance(mark, bytes)} or new).isdisjoint(of(result))


def _marks(part: Any, waiting: list[Any]) -> Iterator[bytes | int]:
    if hasattr(type(part), "__array__"):
        if hasattr(type(part), "detach"):
            # NumPy has no bfloat16.
            part = (part.float() if "bfloat" in str(part.dtype) else part).detach().cpu().numpy()
        if getattr(part, "ndim", None) != 0 and fingerprints.is_known(mark := fingerprints.of(part)):
            yield mark
        return
    if isinstance(part, (list, tuple, set, frozenset, collections.deque)):
        waiting += part
        yield hash(tuple(map(_shallow, part)))
    for name, each in _named(part):
        waiting.append(each)
        yield hash((_shallow(name), _shallow(each)))


def _named(part: Any) -> Iterator[tuple[Any, Any]]:
    if isinstance(part, dict):
        yield from part.items()
    elif (hasattr(part, "__dict__") or hasattr(part, "__slots__")) and not (state.is_code(part) or isinstance(part, Iterator)):
        # As pickle sees them, which leaves out caches and connections. With slots, there are two dicts.
        kept = part.__reduce_ex__(5)[2]
        for attributes in kept if isinstance(kept, tuple) else [kept]:
            if isinstance(attributes, dict):
                yield from (each for each in attributes.items() if not isinstance(each[1], bool))


def _shallow(value: Any) -> bytes | str:
    if hasattr(type(value), "__array__") and getattr(value, "ndim", None) == 0:
        value = value.item()
    return pickle.dumps(value) if type(value) in _VALUES else type(value).__name__
