"""Reads srun's options, and places the step's tasks on free CPUs and GPUs."""

from __future__ import annotations

import argparse
import fcntl
import os
import re
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import NamedTuple, NoReturn

from .allocation import HOSTS, STATE, Unsupported, expand_hosts, gpu_count, spread

COUNTS = "-n,--ntasks -N,--nodes -c,--cpus-per-task --ntasks-per-node,--tasks-per-node"
VALUES = "-w,--nodelist -x,--exclude -o,--output -e,--error -D,--chdir -G,--gpus --gpus-per-node --gpus-per-task --gres"
# These affect only speed and accounting.
IGNORED_VALUES = """--cpu-bind,--cpu_bind --mem-bind --hint --threads-per-core --mem --mem-per-cpu -J,--job-name --jobid
    -p,--partition -A,--account --mpi"""
SWITCHES = """-l,--label --overlap -O,--overcommit --exact --exclusive -u,--unbuffered -v,--verbose -Q,--quiet
    --external-launcher"""


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise Unsupported(f"{message}; see Swarm's docs/guides/task-files.md for the supported options")


def count(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def read_options(words: list[str]) -> argparse.Namespace:
    parser = Parser("srun", add_help=False, allow_abbrev=False)
    for names in COUNTS.split():
        parser.add_argument(*names.split(","), type=count)
    for names in VALUES.split() + IGNORED_VALUES.split():
        parser.add_argument(*names.split(","))
    for names in SWITCHES.split():
        parser.add_argument(*names.split(","), action="store_true")
    parser.add_argument("-K", "-K1", "--kill-on-bad-exit", "--kill-on-bad-exit=1", dest="kills", action="store_true")
    parser.add_argument("-K0", "--kill-on-bad-exit=0", dest="kills", action="store_false")
    parser.add_argument("-W", "--wait", type=int)
    parser.add_argument("-i", "--input", choices=["all", "none"])
    parser.add_argument("-m", "--distribution", choices=["block", "block:block", "block:cyclic"])
    parser.add_argument("--gpu-bind", choices=["none"])
    parser.add_argument("--open-mode", choices=["append", "truncate"], default=os.environ.get("SLURM_OPEN_MODE"))
    parser.add_argument("--export", default="ALL")
    parser.add_argument("argv", nargs=argparse.REMAINDER)
    options = parser.parse_args(words)
    if options.argv[:1] == ["--"]:
        del options.argv[0]
    if not options.argv or ":" in options.argv:
        parser.error("name exactly one program")
    if options.export.split(",")[0].upper() != "ALL":
        parser.error("--export must start with ALL")
    if options.gpus and options.gpus_per_task and not (options.ntasks or options.ntasks_per_node):
        parser.error("--gpus with --gpus-per-task needs --ntasks")
    return options


class Task(NamedTuple):
    node: int
    local_id: int
    # Empty if the task sees all GPUs of its node.
    gpus: list[int]


@contextmanager
def locked(name: str, flags: int = 0) -> Iterator[None]:
    with open(os.path.join(os.environ[STATE], f"{name}.lock"), "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX | flags)
        yield


def take(held: ExitStack, name: str, wanted: int, total: int) -> list[int] | None:
    """Locks free CPUs or GPUs of a node. The kernel releases them, however srun ends."""
    taken: list[int] = []
    for index in range(total):
        if len(taken) < wanted:
            try:
                held.enter_context(locked(f"{name}-{index}", fcntl.LOCK_NB))
                taken.append(index)
            except BlockingIOError:
                pass
    return taken if len(taken) == wanted else None


def gpus_in(text: str | None) -> int:
    if not text or text == "none" or not gpu_count():
        return 0
    found = re.search(r"(?:^|:)(\d+)$", text)
    return int(found[1]) if found else 1


def place(options: argparse.Namespace, held: ExitStack) -> list[Task]:
    """As in Slurm, a step waits for those that use its resources. The job's time limit ends the wait."""
    env = os.environ
    excluded = expand_hosts(options.exclude) if options.exclude else []
    allowed = [
        node for node, host in enumerate(HOSTS) if host in expand_hosts(options.nodelist) and host not in excluded
    ]
    nodes = options.nodes or len(allowed)
    if not 0 < nodes <= len(allowed):
        raise Unsupported(f"the step needs {nodes or 1} nodes, but can use {len(allowed)}; raise --nodes")
    per_node = options.ntasks_per_node or (options.nodes and int(env.get("SLURM_NTASKS_PER_NODE", 0)))
    total = options.ntasks or (nodes * per_node if per_node else int(env.get("SLURM_NTASKS", nodes)))
    if options.ntasks_per_node and not options.nodes:
        nodes = min(nodes, -(-total // options.ntasks_per_node))
    counts = spread(total, min(nodes, total))
    cpus = int(env["SLURM_CPUS_ON_NODE"])
    cpus_per_task = options.cpus_per_task or int(env.get("SLURM_CPUS_PER_TASK", 1))
    gpus_per_task = gpus_in(options.gpus_per_task or env.get("SLURM_GPUS_PER_TASK"))
    gpus_per_node = gpus_in(options.gres or options.gpus_per_node) or -(-gpus_in(options.gpus) // len(counts))
    if (counts[0] * gpus_per_task or gpus_per_node) > gpu_count():
        raise Unsupported(f"the step needs more than the {gpu_count()} GPUs of a node; raise --gpus")

    def reserve(stack: ExitStack, node: int, tasks: int) -> list[int] | None:
        gpus = tasks * gpus_per_task or gpus_per_node
        if options.overlap or options.external_launcher:
            return list(range(gpus))
        if take(stack, f"cpu-{node}", min(cpus, tasks * cpus_per_task), cpus) is None:
            return None
        return take(stack, f"gpu-{node}", gpus, gpu_count())

    while True:
        with locked("placing"), ExitStack() as attempt:
            placed: list[Task] = []
            left = list(counts)
            for node in allowed:
                with ExitStack() as stack:
                    gpus = reserve(stack, node, left[0])
                    if gpus is None:
                        continue
                    attempt.push(stack.pop_all())
                for index in range(left.pop(0)):
                    placed.append(Task(node, index, gpus[index * gpus_per_task : (index + 1) * gpus_per_task] or gpus))
                if not left:
                    held.push(attempt.pop_all())
                    return placed
        time.sleep(0.2)
