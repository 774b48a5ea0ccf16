"""The only code of the meter between the program and torch. It passes on arguments, results and errors unchanged."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

import torch
from torch.compiler import disable, is_compiling

from .guard import guarded

# Gets the arguments of a call before it runs, and may return a function to run after it.
Observer = Callable[..., Any]


def observed(original: Callable[..., Any], observer: Observer) -> Callable[..., Any]:
    before = guarded(observer)

    @functools.wraps(original)
    def call(*args: Any, **named: Any) -> Any:
        after = None if is_compiling() else before(*args, **named)
        try:
            return original(*args, **named)
        finally:
            if after is not None:
                guarded(after)()

    return call


def outside_graphs(hook: Callable[..., None]) -> Callable[..., None]:
    """`disable` alone would cause a graph break, which is an error with `fullgraph=True`."""
    uncompiled = disable(guarded(hook))

    def outside(*args: object, **named: object) -> None:
        if not is_compiling():
            uncompiled(*args, **named)

    # After a graph break, it would otherwise be compiled on its own, to a function that does nothing.
    torch._dynamo.eval_frame.skip_code(outside.__code__)
    return outside


class ObservedMethod:
    """Subclasses keep the original. pybind11 would take a wrapper for their override, and call it endlessly."""

    def __init__(self, owner: type, name: str, observer: Observer) -> None:
        self._owner, self._original = owner, vars(owner)[name]
        if type(self._original).__name__ not in ("instancemethod", "function"):
            raise TypeError(f"{owner.__name__}.{name} is not an ordinary method")
        self._observed = disable(observed(getattr(owner, name), observer))

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        if type(instance) is self._owner:
            return functools.partial(self._observed, instance)
        return self._original.__get__(instance, owner)
