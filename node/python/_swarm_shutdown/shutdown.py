"""Decides which processes of a program get SIGTERM, and when.

The first process gets it, and then once each process that an exit has orphaned, the readers of a pipe after its writers.
So a loop ends before its command does, and the workers of a program live while it saves.
"""

from __future__ import annotations

import signal
import stat
from collections.abc import Collection
from threading import Event

from .pipes import Pipes
from .processes import STDERR, STDOUT, Process, all_processes, with_descendants

POLL_S = 0.1


class Shutdown:
    def __init__(self, first: Collection[int], session: Collection[int]) -> None:
        """Takes the pids to begin with, and those in the program's session. With no `first`, all have had SIGTERM."""
        # Whether a program other than a shell had a handler for its SIGTERM.
        self.has_handler = False
        # Whether a process was killed that may have left half a file.
        self.has_cut_write = False
        self._pipes = Pipes()
        self._processes = [each for each in all_processes() if each.pid in session]
        # These count as orphans, since their parents will not signal them.
        self._unattended = {each for each in self._processes if each.pid in first}
        self._refresh()
        self._signaled = set([] if first else self._processes)
        # Earlier orphans, such as a database or the program's own Ray, may be needed for saving, so they come last.
        self._daemons = set(self._roots()) - self._unattended

    def run(self, deadline: Event) -> None:
        """Returns when all processes have exited. Kills them at the deadline."""
        try:
            while self._processes:
                if deadline.is_set():
                    return self._kill()
                due = self._due()
                if due:
                    self._terminate(due)
                else:
                    deadline.wait(POLL_S)
                self._refresh()
        finally:
            self._pipes.close()

    def _refresh(self) -> None:
        known = set(self._processes)
        running = all_processes()
        self._processes = with_descendants([each for each in running if each in known], running)
        self._pipes.update(self._processes)

    def _roots(self) -> list[Process]:
        pids = {each.pid for each in self._processes}
        return [each for each in self._processes if each.parent not in pids or each in self._unattended]

    def _is_due(self, process: Process) -> bool:
        own_tree = with_descendants([process], self._processes)
        return process not in self._signaled and not self._pipes.awaits_input(process, own_tree)

    def _due(self) -> list[Process]:
        roots = self._roots()
        due = [each for each in roots if self._is_due(each)]
        ordinary = [each for each in due if each not in self._daemons]
        is_saving = any(each in self._signaled and each not in self._daemons for each in roots)
        return ordinary if ordinary or is_saving else due

    def _terminate(self, due: list[Process]) -> None:
        self._signaled.update(due)
        # A child that is started between the last refresh and its parent's exit would never be found. A process with a
        # handler is not paused: any of its threads could then get the signal, and Python's main thread would sleep on.
        paused = [each for each in due if not each.handles_sigterm()]
        for process in paused:
            process.send(signal.SIGSTOP)
        self._refresh()
        for process in due:
            self._note_effect(process)
            process.send(signal.SIGTERM)
        for process in paused:
            process.send(signal.SIGCONT)

    def _note_effect(self, process: Process) -> None:
        """Called just before the process gets SIGTERM."""
        children = [each for each in self._processes if each.parent == process.pid]
        if not process.handles_sigterm():
            self.has_cut_write |= self._is_writing(process)
        elif not process.is_shell() or process.script_has_kill():
            self.has_handler |= any(each.handles_sigterm() and not each.is_shell() for each in (process, *children))
            # It may only forward the signal, as `uv run` does.
            self.has_cut_write |= any(self._is_writing(each) for each in children if not each.handles_sigterm())
        else:
            # Its trap cannot forward the signal, and would wait for these for the whole grace period.
            self._unattended.update(filter(self._has_handler_in_tree, children))

    def _has_handler_in_tree(self, process: Process) -> bool:
        return any(each.handles_sigterm() for each in with_descendants([process], self._processes))

    def _is_writing(self, process: Process) -> bool:
        """Logs do not count: the files of `tee`, and those that are the stdout or stderr of some process."""
        if process.name == "tee":
            return False
        written = {file.inode for file in process.open_files(stat.S_IFREG).values() if file.is_writable}
        for each in with_descendants([process], self._processes):
            files = each.open_files(stat.S_IFREG)
            written -= {files[number].inode for number in files.keys() & {STDOUT, STDERR}}
        return bool(written)

    def _kill(self) -> None:
        self.has_cut_write = True
        has_trap = any(each.is_shell() and each.handles_sigterm() for each in self._roots())
        for process in self._processes:
            process.send(signal.SIGKILL)
        names = ", ".join(dict.fromkeys(each.name for each in self._processes))
        print(f"swarm: killed {names} at the end of the grace period; files may be incomplete", flush=True)
        if has_trap:
            print("swarm: a script traps SIGTERM, so it must pass the signal on to its program and exit", flush=True)
