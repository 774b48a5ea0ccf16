"""Waits for the processes that a program has left running, as `train.py &` does, and stops those that will never end."""

from __future__ import annotations

import os
import stat
import time
from collections.abc import Collection
from threading import Event, Timer

from .processes import STDIN, Process, all_processes, listening_sockets, with_descendants
from .shutdown import Shutdown

# These watch other work, and run until they are stopped.
MONITORS = {"tensorboard", "nvidia-smi", "rocm-smi", "amd-smi", "gpustat", "nvitop", "tail", "watch", "top", "vmstat"}
POLL_S = 0.05
WINDOW_S = 3
# A process and its children work if they use this share of a core during a window.
WORKING_SHARE = 0.05
# How long nothing works until servers and monitors are stopped, and until other processes are.
SERVER_IDLE_S = 6
OTHER_IDLE_S = 30
GRACE_S = 3
TICKS_PER_S = os.sysconf("SC_CLK_TCK")

# A process whose parent has exited, and then its descendants.
Tree = list[Process]


class Background:
    def __init__(self, session: Collection[int], mark: str) -> None:
        """Takes the pids in the program's session, and a variable that also processes which left it have inherited."""
        self._mark = mark
        self.processes = [each for each in all_processes() if each.pid in session]
        self._examined: set[Process] = set()
        self._ticks: dict[Process, int] = {}
        # The pids of processes that have started a monitor.
        self._monitoring: set[int] = set()
        self._refresh()

    def finish(self, stop: Event) -> bool:
        """Returns when no process is left, or at `stop`. False if it stopped a process that is no server or monitor."""
        self._working()
        idle_s = 0
        has_announced = False
        while self._survives_window(stop):
            working = self._working()
            idle_s = 0 if working else idle_s + WINDOW_S
            if working and not has_announced:
                has_announced = True
                print(f"swarm: the command has exited; waiting for its background processes: {_names(working)}", flush=True)
            if idle_s < SERVER_IDLE_S:
                continue
            unfinished = self._unfinished()
            if unfinished and idle_s < OTHER_IDLE_S:
                continue
            self._stop_all()
            if unfinished:
                print(f"swarm: stopped background processes that were idle for {idle_s} s: {_names(unfinished)}", flush=True)
            return not unfinished
        return True

    def shutdown(self) -> Shutdown:
        return Shutdown([tree[0].pid for tree in self._trees()], [each.pid for each in self.processes])

    def _survives_window(self, stop: Event) -> bool:
        end = time.monotonic() + WINDOW_S
        while self.processes and time.monotonic() < end and not stop.wait(POLL_S):
            self._refresh()
        return bool(self.processes) and not stop.is_set()

    def _refresh(self) -> None:
        known = set(self.processes)
        running = all_processes()
        known.update(each for each in running if each not in self._examined and each.has_variable(self._mark))
        self._examined = set(running)
        self.processes = with_descendants([each for each in running if each in known], running)
        self._monitoring.update(each.parent for each in self.processes if each.name in MONITORS)

    def _trees(self) -> list[Tree]:
        pids = {each.pid for each in self.processes}
        return [with_descendants([each], self.processes) for each in self.processes if each.parent not in pids]

    def _working(self) -> list[Tree]:
        """The trees that have worked since the last call. One that is new counts as working."""
        trees = [tree for tree in self._trees() if not _is_monitor(tree[0])]
        before = self._ticks
        self._ticks = {tree[0]: sum(map(self._work_ticks, tree)) for tree in trees}
        needed = WORKING_SHARE * WINDOW_S * TICKS_PER_S
        # The sum falls if a child has left the tree.
        return [tree for tree in trees if tree[0] not in before or abs(self._ticks[tree[0]] - before[tree[0]]) >= needed]

    def _work_ticks(self, process: Process) -> int:
        """A loop around `nvidia-smi` uses CPU time forever, but does no work."""
        if process.name in MONITORS:
            return 0
        return process.own_ticks + (0 if process.pid in self._monitoring else process.child_ticks)

    def _unfinished(self) -> list[Tree]:
        """The trees that are no servers or monitors, and do not read the output of one, as `tee` does."""
        trees = self._trees()
        listening = listening_sockets()
        endless = [tree for tree in trees if _is_monitor(tree[0]) or _inodes(tree, stat.S_IFSOCK) & listening]
        for tree in endless:
            pipes = _inodes(tree, stat.S_IFIFO)
            endless.extend(each for each in trees if each not in endless and _input_pipe(each[0]) in pipes)
        return [tree for tree in trees if tree not in endless]

    def _stop_all(self) -> None:
        deadline = Event()
        timer = Timer(GRACE_S, deadline.set)
        timer.start()
        self.shutdown().run(deadline)
        timer.cancel()


def _is_monitor(process: Process) -> bool:
    return process.program() in MONITORS


def _inodes(tree: Tree, kind: int) -> set[int]:
    return {file.inode for process in tree for file in process.open_files(kind).values()}


def _input_pipe(process: Process) -> int | None:
    file = process.open_files(stat.S_IFIFO).get(STDIN)
    return None if file is None else file.inode


def _names(trees: list[Tree]) -> str:
    return ", ".join(dict.fromkeys(each.program() for tree in trees for each in tree))
