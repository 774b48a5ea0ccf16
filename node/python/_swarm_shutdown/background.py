"""Waits for the processes that a program has left running, as `train.py &` does, and stops those that will never end."""

from __future__ import annotations

import os
import stat
import time
from collections.abc import Collection
from threading import Event, Timer
from typing import TYPE_CHECKING

from .processes import STDIN, Process, Sockets, all_processes, read_sockets, with_descendants
from .shutdown import Shutdown

# These watch other work, and run until they are stopped.
MONITORS = {"tensorboard", "nvidia-smi", "rocm-smi", "gpustat", "nvitop", "tail", "watch", "top", "vmstat"}
# Like shells, these only start other programs or wait.
WRAPPERS = {"sleep", "timeout", "uv"}
# These listen on a port, but are no servers.
LAUNCHERS = {"torchrun", "pt_elastic", "torch", "accelerate", "deepspeed", "mpirun"}
POLL_S = 0.05
WINDOW_S = 3
# Processes work if they use 5% of a core during a window, or read and write this much.
WORKING_TICKS = 0.05 * WINDOW_S * os.sysconf("SC_CLK_TCK")
WORKING_BYTES = 256 * 1024
# How long nothing works until servers and monitors are stopped, and until other processes are.
SERVER_IDLE_S = 6
OTHER_IDLE_S = 30
GRACE_S = 3

# A map's image may have Python 3.8, which cannot evaluate this.
if TYPE_CHECKING:
    # A process whose parent has exited, and then its descendants.
    Tree = list[Process]


class Background:
    def __init__(self, session: Collection[int], mark: str) -> None:
        """Takes the pids in the program's session, and a variable that also processes which left it have inherited."""
        self._mark = mark.encode()
        self._processes = [each for each in all_processes() if each.pid in session]
        self._examined: set[Process] = set()
        # The CPU ticks and the bytes of each tree at the end of the last window, by its first process.
        self._usage: dict[Process, tuple[int, int]] = {}
        # The first processes of the trees that have had a monitor.
        self._monitoring: set[Process] = set()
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
                _say("the command has exited; waiting for its background processes", working)
            if idle_s < SERVER_IDLE_S:
                continue
            unfinished = self._unfinished()
            if not unfinished or idle_s >= OTHER_IDLE_S:
                _say(f"stopping background processes that were idle for {idle_s} s", unfinished or self._trees())
                self._stop_all()
                return not unfinished
        return True

    def shutdown(self) -> Shutdown:
        return Shutdown([tree[0].pid for tree in self._trees()], [each.pid for each in self._processes])

    def _survives_window(self, stop: Event) -> bool:
        end = time.monotonic() + WINDOW_S
        while self._processes and time.monotonic() < end and not stop.wait(POLL_S):
            self._refresh()
            # The last process may have left a child that cannot be recognized before its `exec` is complete.
            if not self._processes and not stop.wait(POLL_S):
                self._refresh()
        return bool(self._processes) and not stop.is_set()

    def _refresh(self) -> None:
        known = set(self._processes)
        running = all_processes()
        for each in set(running) - self._examined:
            variables = each.variables()
            if self._mark in variables:
                known.add(each)
            if variables:
                self._examined.add(each)
        self._examined.intersection_update(running)
        self._processes = with_descendants([each for each in running if each in known], running)
        self._monitoring.update(tree[0] for tree in self._trees() if any(each.name in MONITORS for each in tree))

    def _trees(self) -> list[Tree]:
        pids = {each.pid for each in self._processes}
        return [with_descendants([each], self._processes) for each in self._processes if each.parent not in pids]

    def _is_monitor(self, tree: Tree) -> bool:
        """Also true for a loop around `nvidia-smi` while it sleeps."""
        programs = _programs(tree)
        return all(each.program() in MONITORS for each in programs) if programs else tree[0] in self._monitoring

    def _working(self) -> list[Tree]:
        """The trees that have worked since the last call. One that is new counts as working."""
        trees = self._trees()
        before = self._usage
        self._usage = {
            tree[0]: (sum(each.cpu_ticks for each in tree), sum(each.io_bytes() for each in tree)) for tree in trees
        }

        def has_worked(first: Process) -> bool:
            # A sum falls if a child has left the tree.
            ticks, size = (abs(now - then) for now, then in zip(self._usage[first], before[first]))
            return ticks >= WORKING_TICKS or size >= WORKING_BYTES

        return [tree for tree in trees if not self._is_monitor(tree) and (tree[0] not in before or has_worked(tree[0]))]

    def _unfinished(self) -> list[Tree]:
        """The trees that are no servers or monitors, and do not read the output of one, as `tee` does."""
        trees = self._trees()
        sockets = read_sockets()
        endless = [tree for tree in trees if self._is_monitor(tree) or _is_server(tree, sockets)]
        for tree in endless:
            pipes = {end.inode for each in tree for end in each.open_files(stat.S_IFIFO).values() if end.is_writable}
            endless.extend(each for each in trees if each not in endless and _input_pipe(each[0]) in pipes)
        return [tree for tree in trees if tree not in endless]

    def _stop_all(self) -> None:
        deadline = Event()
        timer = Timer(GRACE_S, deadline.set)
        timer.start()
        self.shutdown().run(deadline)
        timer.cancel()


def _programs(tree: Tree) -> list[Process]:
    """The first process of each branch that is no shell or wrapper."""
    found = [each for each in tree if each.name in MONITORS or not (each.name in WRAPPERS or each.is_shell())]
    below = {child for each in found for child in with_descendants([each], tree)[1:]}
    return [each for each in found if each not in below]


def _is_server(tree: Tree, sockets: Sockets) -> bool:
    """A helper that listens, as multiprocessing's does, is not enough. A Ray driver listens, but is a client too."""
    first = _programs(tree)[:1]
    if not _inodes(first, stat.S_IFSOCK) & sockets.listening or first[0].program() in LAUNCHERS:
        return False
    connections = {sockets.connected[inode] for inode in _inodes(tree, stat.S_IFSOCK) & sockets.connected.keys()}
    return all((remote, local) in connections for local, remote in connections)


def _inodes(processes: list[Process], kind: int) -> set[int]:
    return {file.inode for process in processes for file in process.open_files(kind).values()}


def _input_pipe(process: Process) -> int | None:
    file = process.open_files(stat.S_IFIFO).get(STDIN)
    return None if file is None else file.inode


def _say(text: str, trees: list[Tree]) -> None:
    names = ", ".join(dict.fromkeys(each.program() for tree in trees for each in tree))
    print(f"swarm: {text}: {names}", flush=True)
