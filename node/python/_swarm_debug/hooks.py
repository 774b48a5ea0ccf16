"""Patches pdb and Ray's debugger. Many libraries import them, so the rest is loaded only when a program stops."""

from __future__ import annotations

import functools
import importlib
import os

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

RAY_HOOKS = ("set_trace", "_driver_set_trace")


def patch_pdb(pdb: Any) -> None:
    # Before they call `interaction`, the others print the reason for a stop, or run a breakpoint's commands.
    for name in ("interaction", "user_call", "user_line", "user_return", "user_exception"):
        setattr(pdb.Pdb, name, _with_terminal(getattr(pdb.Pdb, name)))


def _with_terminal(method: Any) -> Any:
    @functools.wraps(method)
    def wrapper(debugger: Any, frame: Any, *args: Any, **kwargs: Any) -> Any:
        if method.__name__ == "user_call" and not debugger.stop_here(frame):
            return method(debugger, frame, *args, **kwargs)
        from bdb import BdbQuit

        from _swarm_debug.streams import redirected

        try:
            with redirected(debugger, is_post_mortem=frame is None):
                return method(debugger, frame, *args, **kwargs)
        except BdbQuit as error:
            # The debugger's frames would push those of the program out of the job's last lines.
            raise error.with_traceback(None) from None

    return wrapper


def patch_ray(rpdb: Any) -> None:
    """Ray overwrites PYTHONBREAKPOINT with these hooks, which wait without a limit for its own client."""
    if "RAY_DEBUG" in os.environ:
        return
    chosen = os.environ.get("PYTHONBREAKPOINT", "")
    if chosen == "" or chosen.startswith("ray.util."):
        chosen = "pdb.set_trace"

    # A wrapper around the hook would be the frame in which the debugger stops.
    def find(name: str) -> Any:
        if name not in RAY_HOOKS:
            raise AttributeError(f"module {rpdb.__name__!r} has no attribute {name!r}")
        if chosen == "0":
            return lambda *args, **kwargs: None
        module, _, function = chosen.rpartition(".")
        return getattr(importlib.import_module(module or "builtins"), function)

    for name in RAY_HOOKS:
        vars(rpdb).pop(name, None)
    rpdb.__getattr__ = find
