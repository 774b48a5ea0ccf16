"""Starts srun's tasks on one node. It listens only inside the job, whose members run each other's code anyway."""

from __future__ import annotations

import os
import socket
import subprocess
import time
from collections.abc import Iterable
from contextlib import suppress
from multiprocessing.connection import Connection
from threading import Event, Thread
from typing import Any

from _swarm_root import localized

from .allocation import ADDRESSES, STATE
from .processes import follow, stop

PORT = 20_062
CONNECT_S = 300


def connect(node: int, wait_s: float = 0) -> Connection:
    deadline = time.monotonic() + wait_s
    while True:
        with socket.socket(socket.AF_INET if node else socket.AF_UNIX) as peer:
            peer.settimeout(30)
            try:
                peer.connect((ADDRESSES[node], PORT) if node else os.path.join(os.environ[STATE], "agent"))
            except OSError:
                if time.monotonic() >= deadline:
                    raise
                time.sleep(0.1)
                continue
            peer.setblocking(True)
            return Connection(peer.detach())


def signal_tasks(nodes: Iterable[int], number: int, step: str | None = None) -> None:
    """Signals the tasks of one step, or of all. Swarm ends the job if a node is lost."""
    for node in nodes:
        with suppress(OSError), connect(node) as peer:
            peer.send((number, step))


class Agent:
    def __init__(self, node: int) -> None:
        self.finished = Event()
        # The step of each task.
        self.running: dict[subprocess.Popen[bytes], str] = {}
        self._root = os.getcwd()
        if node:
            self._server = socket.create_server((ADDRESSES[node], PORT))
        else:
            self._server = socket.create_server(os.path.join(os.environ[STATE], "agent"), family=socket.AF_UNIX)
        Thread(target=self._accept, daemon=True).start()

    def wait_for_tasks(self) -> None:
        """The end of the job's grace period is the deadline."""
        while self.running:
            time.sleep(0.1)

    def _accept(self) -> None:
        while True:
            Thread(target=self._answer, args=[Connection(self._server.accept()[0].detach())], daemon=True).start()

    def _answer(self, peer: Connection) -> None:
        with peer, suppress(EOFError, ConnectionError):
            request = peer.recv()
            if request == "finish":
                self.finished.set()
            elif isinstance(request, tuple):
                self._signal(*request)
            else:
                self._run(peer, **request)

    def _signal(self, number: int, step: str | None) -> None:
        """Spares a task's children, such as the workers of a data loader, which have no handler."""
        for process, own in self.running.copy().items():
            if step in (None, own):
                process.send_signal(number)

    def _run(self, peer: Connection, argv: list[str], cwd: str, changes: dict[str, Any], gpus: list[int]) -> None:
        """Only the script's changes to the environment are applied, because devices differ from node to node."""
        argv, cwd = list(map(localized, argv)), localized(cwd)
        env = {name: localized(value) for name, value in {**os.environ, **changes}.items() if value is not None}
        env["PATH"] = f"{os.environ[STATE]}/bin:{env.get('PATH', os.defpath)}"
        if gpus:
            visible = [name for name in os.environ.get("CUDA_VISIBLE_DEVICES", "").split(",") if name]
            env["CUDA_VISIBLE_DEVICES"] = ",".join(visible[gpu] if visible else str(gpu) for gpu in gpus)
        pipe = subprocess.PIPE
        try:
            process = subprocess.Popen(
                argv,
                cwd=os.path.join(self._root, cwd),
                env=env,
                stdin=pipe,
                stdout=pipe,
                stderr=pipe,
                start_new_session=True,
            )
        except OSError as error:
            peer.send((2, f"srun: {error}\n".encode()))
            peer.send(2)
            feed(peer, None)
            return
        self.running[process] = env["SLURM_STEP_ID"]
        feeding = Thread(target=feed, args=[peer, process], daemon=True)
        feeding.start()

        def write(stream: int, data: bytes) -> None:
            # A stopped task may still print while it saves its work.
            with suppress(ConnectionError):
                peer.send((stream, data))

        try:
            peer.send(follow(process, write))
        finally:
            stop(process)
            # Closing with unread input would reset the connection, and lose the last output.
            feeding.join()
            del self.running[process]


def feed(peer: Connection, process: subprocess.Popen[bytes] | None) -> None:
    """Passes on stdin, and stops the task when srun hangs up."""
    with suppress(EOFError, OSError):
        while True:
            data = peer.recv_bytes()
            if process and process.stdin:
                with suppress(BrokenPipeError):
                    process.stdin.write(data)
                    process.stdin.flush()
                    if not data:
                        process.stdin.close()
    if process:
        stop(process)
