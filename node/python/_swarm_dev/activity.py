"""The programs and terminals that the user has in the sandbox."""

from __future__ import annotations

import contextlib
import os
import re
import signal
from collections.abc import Iterator
from threading import Event

from _swarm_root import ROOT
from _swarm_shutdown.processes import all_processes
from _swarm_shutdown.shutdown import Shutdown

# These wait for a person. Everything else counts as work, even without CPU use: it may wait for a GPU or for data.
SHELLS = {"sh", "bash", "dash", "zsh", "fish"}
PASSIVE = re.compile(r"tmux.*|screen|SCREEN|n?vim?|nano|emacs|less|more|man|tail|watch|(h|b|nv)?top|nvidia-smi|(ssh|gpg)-agent")
# The servers of editors outlive their windows, and Ray keeps spare workers.
SERVER = re.compile(r"/\.(vscode|vscodium|cursor|windsurf|zed)[-_]server|^ray::IDLE")
OWN = os.path.dirname(os.path.abspath(__file__))


def _processes() -> Iterator[tuple[int, list[str]]]:
    """Those that came from a shell or SSH. What the provider starts has its parent or its session outside."""
    # Outside of a job, the processes would be those of the whole machine.
    if "SWARM_JOB" not in os.environ:
        return
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, ValueError):
            with open(f"/proc/{pid}/stat", "rb") as stat:
                parent, _, session = map(int, stat.read().rpartition(b")")[2].split()[1:4])
            with open(f"/proc/{pid}/cmdline", "rb") as cmdline:
                argv = os.fsdecode(cmdline.read()).rstrip("\0").split("\0")
            is_own = any(word.startswith(OWN) for word in argv)
            if parent != 0 and session not in (0, 1, os.getsid(0)) and argv[0] and not is_own and _is_from_shell(pid):
                yield int(pid), argv


def _is_from_shell(pid: str) -> bool:
    """A sandbox with a root has no PID namespace, so /proc also lists the programs of the machine's owner."""
    if not ROOT:
        return True
    # A program may have cleared its variables, so its ancestors count too.
    while int(pid) > 1:
        with open(f"/proc/{pid}/environ", "rb") as variables, open(f"/proc/{pid}/stat", "rb") as stat:
            if os.fsencode(f"_SWARM_SHELL={ROOT}") in variables.read().split(b"\0"):
                return True
            pid = stat.read().rpartition(b")")[2].split()[1].decode()
    return False


def is_work(argv: list[str]) -> bool:
    name = os.path.basename(argv[0]).lstrip("-")
    if name in SHELLS:
        return len(argv) > 1 and (argv[1] == "-c" or not (argv[1].startswith("-") or SERVER.search(argv[1])))
    return not (PASSIVE.fullmatch(name) or SERVER.search(argv[0]))


def programs() -> dict[int, str]:
    """The command lines that keep the session from being idle, by process ID."""
    return {pid: " ".join(argv) for pid, argv in _processes() if is_work(argv)}


def end_programs() -> None:
    """Lets them save their work. The provider ends this wait after the job's grace period."""
    running = programs()
    for pid in running:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGCONT)
    first = [each.pid for each in all_processes() if each.pid in running and each.parent not in running]
    Shutdown(first, running).run(deadline=Event())


def _terminals() -> set[str]:
    found = set()
    for pid, _ in _processes():
        with contextlib.suppress(OSError):
            found.add(os.readlink(f"/proc/{pid}/fd/0"))
    return {path for path in found if path.startswith("/dev/pts/")}


def typed_at() -> float:
    times = [0.0]
    for path in _terminals():
        with contextlib.suppress(OSError):
            times.append(os.stat(path).st_atime)
    return max(times)


def broadcast(text: str) -> None:
    """Prints a line in every terminal, also in those of SSH and of editors."""
    for path in _terminals():
        with contextlib.suppress(OSError), open(os.open(path, os.O_WRONLY | os.O_NOCTTY | os.O_NONBLOCK), "wb", 0) as terminal:
            terminal.write(f"\r\n\x1b[33mswarm dev: {text}\x1b[0m\r\n".encode(errors="replace"))
