"""Runs the tasks of one step, and exits with the highest of their exit codes."""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import signal
import socket
import sys
from collections import Counter
from contextlib import ExitStack, suppress
from multiprocessing.connection import Connection, wait
from pathlib import Path
from threading import Thread
from typing import BinaryIO

from .agent import connect, signal_tasks
from .allocation import (
    ADDRESSES,
    HOSTS,
    STATE,
    Unsupported,
    compress,
    file_name,
    prefixed,
    stop_marker,
)
from .processes import later
from .step import Task, locked, place, read_options

# mpirun starts these with srun.
MPI_DAEMONS = ("hydra_pmi_proxy", "hydra_bstrap_proxy", "orted", "prted")
# Without Slurm's PMI, each task would be an MPI world of its own. These make MPICH and Open MPI fail instead.
NO_MPI = {"PMI_PORT": "replace-srun-with-mpirun", "OMPI_MCA_pml": "replace-srun-with-mpirun"}


def srun(words: list[str]) -> int:
    if words in (["--version"], ["-V"]):
        print("slurm 23.11.0")  # mpirun chooses its options by it.
        return 0
    if "SLURM_STEP_ID" in os.environ:
        raise Unsupported("a task cannot start a step; call srun or mpirun from the batch script")
    if stop_marker().exists():
        return 128 + signal.SIGTERM
    options = read_options(words)
    initial = json.loads(Path(os.environ[STATE], "environment").read_text())
    root = initial["SLURM_SUBMIT_DIR"]
    cwd = Path(options.chdir or ".").resolve()
    with ExitStack() as held:
        tasks = place(options, held)
        env = {**os.environ, **dict(pair.split("=", 1) for pair in options.export.split(",") if "=" in pair)}
        if len(tasks) > 1 and os.path.basename(options.argv[0]) not in MPI_DAEMONS:
            refuse_mpi(options.argv)
            env.update(NO_MPI)
        environments = [{**env, **own} for own in step_variables(tasks, options)]
        others = sorted({task.node for task in tasks} - {0})
        step = environments[0]["SLURM_STEP_ID"]
        for forwarded in (signal.SIGUSR1, signal.SIGUSR2):
            signal.signal(forwarded, lambda number, _: signal_tasks([0, *others], number, step))
        peers = [held.enter_context(connect(task.node)) for task in tasks]
        for rank, own in enumerate(environments):
            changes = {name: own.get(name) for name in {*initial, *own} if own.get(name) != initial.get(name)}
            folder = cwd.relative_to(root) if cwd.is_relative_to(root) else cwd
            peers[rank].send({"argv": options.argv, "cwd": str(folder), "changes": changes, "gpus": tasks[rank].gpus})
        signal.signal(signal.SIGTERM, on_sigterm)
        Thread(target=broadcast_input, args=[peers, options.input != "none"], daemon=True).start()
        return collect(peers, [open_outputs(options, own, held) for own in environments], options)


def on_sigterm(number: int, _: object) -> None:
    """In a stopped job, srun stays to pass on what its tasks print while they save. Otherwise its exit stops them."""
    if not stop_marker().exists():
        os._exit(128 + number)


def refuse_mpi(argv: list[str]) -> None:
    for path in [shutil.which(argv[0]) or argv[0], *(word for word in argv[1:] if word.endswith(".py"))]:
        with suppress(OSError), open(path, "rb") as file:
            if re.search(rb"\0libmpi(ch)?\.so|^(from|import) mpi4py", file.read(1 << 22), re.MULTILINE):
                raise Unsupported(f"{path} uses MPI, whose ranks srun cannot connect here; replace srun with mpirun")


def step_variables(tasks: list[Task], options: argparse.Namespace) -> list[dict[str, str]]:
    with locked("steps"), open(os.path.join(os.environ[STATE], "steps"), "ab") as file:
        step = file.tell()
        file.write(b".")
    counts = Counter(task.node for task in tasks)
    shared = {
        "STEP_ID STEPID": step,
        "NTASKS NPROCS STEP_NUM_TASKS": len(tasks),
        "NNODES STEP_NUM_NODES": len(counts),
        "STEP_NODELIST": ",".join(HOSTS[node] for node in counts),
        "TASKS_PER_NODE STEP_TASKS_PER_NODE": compress(list(counts.values())),
        "LAUNCH_NODE_IPADDR SRUN_COMM_HOST": ADDRESSES[0],
        **{name.upper(): vars(options)[name] for name in ("cpus_per_task", "ntasks_per_node") if vars(options)[name]},
    }
    variables = []
    for rank, task in enumerate(tasks):
        own = {"PROCID": rank, "LOCALID": task.local_id, "NODEID": list(counts).index(task.node)}
        neighbors = ",".join(str(other) for other, each in enumerate(tasks) if each.node == task.node)
        variables.append({**prefixed({**shared, **own, "GTIDS": neighbors}), "SLURMD_NODENAME": HOSTS[task.node]})
    return variables


def broadcast_input(peers: list[Connection], is_read: bool) -> None:
    while True:
        data = b""
        with suppress(OSError):
            data = os.read(0, 1 << 16) if is_read else b""
        for peer in peers:
            with suppress(OSError):
                peer.send_bytes(data)
        if not data:
            return


def open_outputs(options: argparse.Namespace, env: dict[str, str], held: ExitStack) -> list[BinaryIO]:
    def target(pattern: str | None, default: BinaryIO) -> BinaryIO:
        if pattern in (None, "all"):
            return default
        path = Path(os.devnull if pattern == "none" else file_name(str(pattern), env))
        if options.open_mode not in ("append", "a"):
            path.write_bytes(b"")
        return held.enter_context(path.open("ab"))

    return [target(options.output, sys.stdout.buffer), target(options.error or options.output, sys.stderr.buffer)]


def collect(peers: list[Connection], outputs: list[list[BinaryIO]], options: argparse.Namespace) -> int:
    running = dict(enumerate(peers))
    highest = 0

    def stop_others() -> None:
        for peer in list(running.values()):
            with suppress(OSError), socket.socket(fileno=os.dup(peer.fileno())) as connection:
                connection.shutdown(socket.SHUT_WR)

    while running:
        ready = wait(list(running.values()))
        for rank in [rank for rank, peer in running.items() if peer in ready]:
            message = peers[rank].recv()
            if isinstance(message, int):
                del running[rank]
                highest = max(highest, message)
                if message:
                    print(f"srun: task {rank} exited with code {message}", file=sys.stderr, flush=True)
                if message and options.kills:
                    stop_others()
                elif options.wait:
                    later(options.wait, stop_others)
                continue
            stream, data = message
            if options.label:
                label = b"%*d: " % (len(str(len(peers) - 1)), rank)
                data = b"".join(label + line for line in data.splitlines(keepends=True))
            outputs[rank][stream - 1].write(data)
            outputs[rank][stream - 1].flush()
    return highest
