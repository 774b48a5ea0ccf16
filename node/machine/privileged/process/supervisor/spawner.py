"""The confined parent of a job's programs. Only relatives share a Landlock domain, and so can signal each other."""

from __future__ import annotations

import errno
import json
import os
import select
import signal
import socket
import warnings  # noqa: F401 (os.get_exec_path imports it, when Python's files may be out of reach)
from contextlib import suppress
from typing import Any, NoReturn

from linked_venv import link_venv

NOT_STARTED, NOT_EXECUTABLE, NOT_FOUND = 125, 126, 127


def tell(**message: Any) -> None:
    """Several processes write to the node, so a line takes one call."""
    with suppress(ConnectionError):
        os.write(1, json.dumps(message).encode() + b"\n")


def watch_children() -> int:
    """A descriptor that becomes readable when a child ends."""
    readable, writable = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.set_wakeup_fd(writable, warn_on_full_buffer=False)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    return readable


def reap() -> dict[int, int]:
    """Exit codes by pid. That of a signal is negative."""
    ended = {}
    with suppress(ChildProcessError):
        while (found := os.waitpid(-1, os.WNOHANG))[0]:
            ended[found[0]] = os.waitstatus_to_exitcode(found[1])
    return ended


def execute(argv: list[str], env: dict[str, str]) -> int:
    """Returns only if that fails, with the exit code of a shell."""
    problem = errno.ENOENT
    for folder in [""] if "/" in argv[0] else os.get_exec_path(env):
        path = os.path.join(folder, argv[0])
        try:
            os.execve(path, argv, env)
        except OSError as error:
            if error.errno == errno.ENOEXEC:
                os.execve("/bin/sh", ["sh", path, *argv[1:]], env)
            if os.path.exists(path):
                problem = error.errno or problem
    is_missing = problem == errno.ENOENT
    os.write(2, os.fsencode(f"exec: {argv[0]}: {'not found' if is_missing else os.strerror(problem)}\n"))
    return NOT_FOUND if is_missing else NOT_EXECUTABLE


def become(request: dict[str, Any], stdio: list[int]) -> NoReturn:
    code = NOT_STARTED
    try:
        os.setsid()
        # Python ignores these, and the program would inherit that.
        for number in (signal.SIGPIPE, signal.SIGXFSZ):
            signal.signal(number, signal.SIG_DFL)
        try:
            os.chdir(request["cwd"])
        except OSError as error:
            tell(id=request["id"], error=f"cannot enter {request['cwd'][:200]}: {error.strerror}")
            raise
        tell(id=request["id"], pid=os.getpid())
        for target, descriptor in enumerate(stdio):
            os.dup2(descriptor, target)
        if "venv" in request:
            link_venv(**request["venv"])
            code = 0
        else:
            code = execute(request["argv"], request["env"])
    except Exception as error:
        os.write(stdio[2], os.fsencode(f"{error}\n"))
    finally:
        os._exit(code)


def serve(supervisor: socket.socket) -> None:
    children = watch_children()
    programs: dict[int, int] = {}
    while True:
        if children in select.select([children, supervisor.fileno()], [], [])[0]:
            os.read(children, 4096)
            for pid, code in reap().items():
                if pid in programs:
                    tell(exited=programs.pop(pid), code=code)
            continue
        _, descriptors, _, _ = socket.recv_fds(supervisor, 1, 4)
        if not descriptors:
            return
        for descriptor in descriptors:
            os.set_inheritable(descriptor, False)
        text, *stdio = descriptors
        request = json.loads(os.pread(text, os.fstat(text).st_size, 0))
        try:
            programs[os.fork() or become(request, stdio)] = request["id"]
        except OSError as error:
            tell(id=request["id"], error=f"cannot start a process: {error.strerror}")
        for descriptor in descriptors:
            os.close(descriptor)
