"""Announces a stopped process in the log, and waits for `relay.py`."""

from __future__ import annotations

import bdb
import contextlib
import os
import socket
import stat
import sys
import time
from typing import NoReturn

from _swarm_root import ROOT

# `node/app/cli/debug/link.ts` starts the relay from here.
FOLDER = f"{ROOT}/tmp/.swarm-debug"
# See `node/files/transfer/log-notes.ts`.
NOTE = "swarm: debugger: "
WAIT_VARIABLE = "SWARM_DEBUG_WAIT"
WAIT_S = 600
POLL_S = 0.05
API_TIMEOUT_S = 5

# A program that catches the error in a loop must not wait again each time.
_has_timed_out = False


def connect(who: str, where: str) -> socket.socket:
    """Raises BdbQuit if nobody attaches, as pdb does at the end of its input."""
    global _has_timed_out
    connection = _try_connect()
    if connection is not None:
        return connection
    wait_s = _wait_s()
    if wait_s > 0 and not _has_timed_out:
        _link_python()
        if _is_refused():
            _give_up(f"cannot debug {where}: this provider does not allow attaching to running jobs")
        command = f"swarm job debug {os.environ.get('SWARM_JOB', 'JOB')}"
        _say(f"{NOTE}{who} stopped at {where}; attach within {wait_s} s: {command}")
        deadline = time.monotonic() + wait_s
        while time.monotonic() < deadline:
            time.sleep(POLL_S)
            connection = _try_connect()
            if connection is not None:
                return connection
        _has_timed_out = True
    _give_up(f"no debugger attached to {where} within {wait_s} s (set {WAIT_VARIABLE} to wait longer)")


def _give_up(reason: str) -> NoReturn:
    # The program may swallow the error.
    _say(f"swarm: {reason}")
    raise bdb.BdbQuit(reason)


def _wait_s() -> int:
    # Each trial of a study would wait, and its log is not shown.
    default = 0 if "SWARM_TRIAL" in os.environ else WAIT_S
    text = os.environ.get(WAIT_VARIABLE) or str(default)
    if text.isdecimal():
        return int(text)
    _say(f"swarm: {WAIT_VARIABLE}={text!r} is not a whole number of seconds; using {default}")
    return default


def _try_connect() -> socket.socket | None:
    connection = socket.socket(socket.AF_UNIX)
    # The program may have set a default timeout.
    connection.settimeout(None)
    if connection.connect_ex(f"{FOLDER}/socket") == 0:
        return connection
    connection.close()
    return None


def _link_python() -> None:
    """The relay needs a Python, and in an image only this process knows where one is."""
    os.makedirs(FOLDER, exist_ok=True)
    with contextlib.suppress(FileExistsError):
        os.symlink(os.path.realpath(sys.executable), f"{FOLDER}/python")


def _say(line: str) -> None:
    with contextlib.suppress(OSError):
        os.write(2, f"{line}\n".encode(errors="replace"))


def _is_refused() -> bool:
    """Asks the node, which also announces the stop if stderr may not be the log. The log is a deleted named pipe."""
    import http.client

    with contextlib.suppress(OSError, KeyError, http.client.HTTPException):
        is_logged = stat.S_ISFIFO(os.fstat(2).st_mode) and os.fstat(2).st_nlink == 0
        address = os.environ["SWARM_API"].rpartition("/")[2]
        with contextlib.closing(http.client.HTTPConnection(address, timeout=API_TIMEOUT_S)) as api:
            api.request("GET" if is_logged else "POST", "/breakpoint")
            return api.getresponse().status == http.client.FORBIDDEN
    return False
