"""Redirects the standard streams of a stopped thread. Other threads keep writing to the log."""

from __future__ import annotations

import cmd
import contextlib
import fcntl
import os
import sys
import termios
import threading
import types
from collections.abc import Iterator
from typing import Any

from _swarm_debug.stop import Stop
from _swarm_debug.waiting import WAIT_VARIABLE

_lock = threading.RLock()
_local = threading.local()
_is_scripted = False
# Never freed: `print` in another thread uses `sys.stdout` without holding a reference to it.
_streams: dict[int, _Stream] = {}


def _after_fork() -> None:
    global _lock, _local
    _lock, _local = threading.RLock(), threading.local()


os.register_at_fork(after_in_child=_after_fork)


class _Stream:
    def __init__(self, original: Any) -> None:
        self._original = original

    def __getattr__(self, name: str) -> Any:
        return getattr(self._original, name)

    def __iter__(self) -> Iterator[str]:
        return iter(self.readline, "")

    def write(self, text: str) -> int:
        return getattr(_local, "stop", self._original).write(text)

    def readline(self, size: int = -1) -> str:
        return _local.stop.readline() if hasattr(_local, "stop") else self._original.readline(size)


def _has_input(debugger: Any) -> bool:
    """Whether it reads a socket of its own, a notebook, a terminal, or commands that were piped into the program."""
    global _is_scripted
    if _is_scripted or not debugger.use_rawinput or not isinstance(input, types.BuiltinFunctionType) or os.isatty(0):
        return True
    if sys.stdin is None or getattr(sys.stdin, "closed", False):
        return False
    try:
        descriptor = sys.stdin.fileno()
    except (AttributeError, OSError):
        return True
    with contextlib.suppress(OSError):
        # The pipe of `swarm job exec` or ssh, whose commands may come later.
        if str(os.fstat(descriptor).st_ino) == os.environ.get("_SWARM_INPUT_INODE"):
            return True
    # A map sets the variable. Its input is data, which must not run as commands.
    if WAIT_VARIABLE not in os.environ:
        with contextlib.suppress(OSError):
            # This is remembered, because later commands are in Python's buffer.
            _is_scripted = any(fcntl.ioctl(descriptor, termios.FIONREAD, bytes(4)))
    return _is_scripted or os.isatty(descriptor)


@contextlib.contextmanager
def redirected(debugger: Any, is_post_mortem: bool) -> Iterator[None]:
    is_nested = hasattr(_local, "stop")
    with contextlib.ExitStack() as undo:

        def replace(owner: Any, name: str, value: Any) -> None:
            undo.callback(setattr, owner, name, getattr(owner, name))
            setattr(owner, name, value)

        if is_nested or not _has_input(debugger):
            undo.enter_context(_lock)
            if not is_nested:
                _local.stop = undo.enter_context(contextlib.closing(Stop(debugger, is_post_mortem)))
                undo.callback(delattr, _local, "stop")
            # Also if nested: torch's debugger replaces `sys.stdin` in between.
            for name in ("stdin", "stdout", "stderr"):
                stream = getattr(sys, name)
                if not isinstance(stream, _Stream):
                    replace(sys, name, _streams.setdefault(id(stream), _Stream(stream)))
            replace(debugger, "stdin", sys.stdin)
            replace(debugger, "stdout", sys.stdout)
            # After `continue`, SIGINT belongs to the program again.
            replace(debugger, "nosigint", True)
            # ipdb's own loop needs a terminal.
            replace(debugger, "cmdloop", types.MethodType(cmd.Cmd.cmdloop, debugger))
        yield
