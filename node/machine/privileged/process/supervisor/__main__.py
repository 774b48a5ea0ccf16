"""Supervises one process sandbox from outside. It inherits the job's orphans, and kills them all when its input ends.

The node writes lines of JSON: the sandbox's configuration, then requests. See `supervisor.ts`.
"""

from __future__ import annotations

import json
import os
import select
import signal
import socket
import sys
import threading
import time
from typing import Any

import broker
import confine
import readers
import spawner
import tree
from spawner import tell

POLL_SECONDS = 0.2
# Polling takes at most this share of a core, however many processes there are.
POLL_SHARE = 0.02
MAX_POLL_SECONDS = 2
MIB = 1 << 20


class Supervisor:
    def __init__(self, config: dict[str, Any]) -> None:
        self.config = config
        self.pipes: dict[int, int] = {}
        self.victim: int | None = None
        self.channel, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.spawner = os.fork()
        if self.spawner == 0:
            self.become_spawner(theirs)
        theirs.close()
        if "broker" in config:
            for listener in socket.recv_fds(self.channel, 1, 1)[1]:
                threading.Thread(target=broker.serve, args=(listener, config), daemon=True).start()

    def become_spawner(self, channel: socket.socket) -> None:
        try:
            self.channel.close()
            os.setsid()
            os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
            confine.confine(self.config)
            if "broker" in self.config:
                listener = broker.make_listener(bytes.fromhex(self.config["broker"]["filter"]))
                socket.send_fds(channel, [b"."], [listener])
                os.close(listener)
            # Its descriptors lead to the node, so the job must not get at them.
            confine.prctl(confine.DUMPABLE, 0)
            tell(id=self.config["id"])
            spawner.serve(channel)
        except Exception as error:
            print(error, file=sys.stderr, flush=True)
        finally:
            os._exit(1)

    def make_pipe(self) -> int:
        """Node cannot pass descriptors, so it opens its end through /proc."""
        readable, writable = os.pipe()
        if "uid" in self.config:
            # For programs that open /dev/stdout.
            os.fchown(readable, self.config["uid"], -1)
        self.pipes[readable] = writable
        return readable

    def spawn(self, line: bytes, stdio: list[int | None]) -> None:
        # The environment can be larger than a datagram, and belongs on no disk. Conda's Python lacks os.memfd_create.
        memory = confine.call(confine.libc.memfd_create, b"program", 1)
        with open(memory, "wb") as text, open(os.devnull, "r+b") as null:
            text.write(line)
            text.flush()
            ends = [null.fileno() if pipe is None else self.pipes[pipe] if at else pipe for at, pipe in enumerate(stdio)]
            try:
                socket.send_fds(self.channel, [b"."], [memory, *ends])
            finally:
                for pipe in set(stdio):
                    if pipe is not None:
                        os.close(self.pipes.pop(pipe))
                        os.close(pipe)

    def answer(self, line: bytes) -> None:
        request = json.loads(line)
        try:
            if request["verb"] == "spawn":
                self.spawn(line, request["stdio"])
            elif request["verb"] == "pipes":
                tell(id=request["id"], pipes=[self.make_pipe() for _ in range(request["count"])])
            elif request["verb"] == "readers":
                pids = [each.pid for each in tree.descendants()]
                with tree.reading_as(self.config.get("uid")):
                    is_awaited = readers.is_awaited(request["inode"], pids)
                tell(id=request["id"], isAwaited=is_awaited)
            elif request["verb"] == "pids":
                tell(id=request["id"], pids=[each.pid for each in tree.descendants()])
            elif request["verb"] == "evict":
                self.evict(self.memory(tree.descendants())[1])
                tell(id=request["id"])
            else:
                processes = tree.descendants()
                tell(id=request["id"], cpuMs=tree.cpu_ms(processes), memoryMib=self.memory(processes)[0] / MIB)
        except OSError as error:
            tell(id=request["id"], error=str(error))

    def shm_bytes(self) -> int:
        return tree.shm_bytes(self.config["shm"], self.config.get("uid"))

    def memory(self, processes: list[tree.Process]) -> tuple[int, int | None]:
        programs = [each for each in processes if each.pid != self.spawner]
        return tree.memory(programs, self.shm_bytes(), self.config.get("uid"))

    def evict(self, pid: int | None) -> None:
        """Like the kernel, it kills one process, so that the job's output can still be saved."""
        if pid is not None and pid != self.victim:
            self.victim = pid
            tell(oomKilled=True)
            tree.kill(pid)

    def enforce_limits(self) -> None:
        processes = tree.descendants()
        if sum(each.threads for each in processes) > self.config["pids"] and "uid" not in self.config:
            sys.exit(f"the job has more than {self.config['pids']} processes and threads")
        limit = self.config["memoryMib"] * MIB
        # This sum is cheap, and never too low.
        if sum(each.resident_bytes for each in processes) + self.shm_bytes() <= limit:
            return
        # Shares change while processes fork and exit, so one reading can be too high.
        if self.memory(processes)[0] > limit:
            used, largest = self.memory(tree.descendants())
            if used > limit:
                self.evict(largest)

    def run(self) -> None:
        # A job can stop the spawner, which must not stop this process.
        self.channel.setblocking(False)
        children = spawner.watch_children()
        unread = b""
        poll_at = time.monotonic() + POLL_SECONDS
        while self.spawner not in spawner.reap():
            ready = select.select([0, children], [], [], max(0, poll_at - time.monotonic()))[0]
            if children in ready:
                os.read(children, 4096)
            if 0 in ready:
                if not (more := os.read(0, MIB)):
                    return
                *lines, unread = (unread + more).split(b"\n")
                for line in lines:
                    self.answer(line)
            if time.monotonic() >= poll_at:
                before = time.thread_time()
                self.enforce_limits()
                pause = (time.thread_time() - before) / POLL_SHARE
                poll_at = time.monotonic() + min(max(POLL_SECONDS, pause), MAX_POLL_SECONDS)


def supervise() -> None:
    config = json.loads(sys.stdin.buffer.readline())
    os.closerange(3, max(map(int, os.listdir("/proc/self/fd"))) + 1)
    confine.prctl(confine.SUBREAPER, 1)
    confine.prctl(confine.NAME, b"swarm-sandbox")
    # Slurm and systemd signal every process. The node decides when its jobs end.
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGUSR1):
        signal.signal(number, lambda *_: None)
    try:
        Supervisor(config).run()
    finally:
        tree.end_all()


def main(task: str, *args: str) -> None:
    if task == "supervise":
        supervise()
    elif task == "probe":
        tell(python=os.path.realpath(sys.executable), landlock=confine.landlock_abi(), broker=broker.probe())
    else:
        import clone

        os.umask(0o022)
        try:
            getattr(clone, task)(*args)
        except OSError as error:
            sys.exit(str(error))


if not hasattr(socket, "send_fds"):
    sys.exit("Python 3.9 or newer is needed")
main(*sys.argv[1:])
