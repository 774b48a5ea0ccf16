"""Wraps functions of torch and other libraries. Classes are patched, so that saved models refer to nothing of Swarm."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any


def around(owner: Any, name: str, wrapper: Callable[..., Any]) -> None:
    """Calls of `owner.name` go to `wrapper`, which gets the original function before the arguments."""
    original = getattr(owner, name)
    setattr(owner, name, functools.wraps(original)(lambda *args, **named: wrapper(original, *args, **named)))


def before(owner: Any, name: str, hook: Callable[..., Any]) -> None:
    def wrapper(original: Callable[..., Any], /, *args: Any, **named: Any) -> Any:
        hook(*args, **named)
        return original(*args, **named)

    around(owner, name, wrapper)


def by_name(function: Callable[..., Any], args: tuple[Any, ...], named: dict[str, Any]) -> dict[str, Any]:
    return dict(inspect.signature(function).bind(*args, **named).arguments)


def package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def callers() -> Iterator[FrameType]:
    """The call stack without the frames of torch and Swarm, innermost first."""
    frame = inspect.currentframe()
    while frame is not None:
        if package_of(frame) not in ("torch", __package__):
            yield frame
        frame = frame.f_back


def call_site() -> str:
    """Such as `train.py:52`, or `transformers/trainer.py:2298`. Accelerate only passes calls on."""
    for frame in callers():
        if package_of(frame) != "accelerate":
            depth = str(frame.f_globals.get("__name__")).count(".") + 1
            return f"{'/'.join(frame.f_code.co_filename.split('/')[-depth:])}:{frame.f_lineno}"
    return "an unknown line"
