"""The job's nodes and tasks, as Slurm's variables describe them."""

from __future__ import annotations

import os
import re
import sys
import zlib
from collections.abc import Mapping
from itertools import groupby
from pathlib import Path

from _swarm_root import ROOT

ADDRESSES = os.environ.get("SWARM_NODE_IPS", "127.0.0.1").split(",")
HOSTS = [f"rank{rank}" for rank in range(len(ADDRESSES))] if len(ADDRESSES) > 1 else ["localhost"]
# Names the directory with the commands, locks and failures of the running script.
STATE = "SWARM_SLURM_STATE"


class Unsupported(Exception):
    """The script needs something of Slurm that a job does not have."""


def stop_marker() -> Path:
    """Exists once Swarm stops the job. Each node then signals its own tasks."""
    return Path(os.environ[STATE], "stopping")


def fail_job(reason: str) -> None:
    """Most scripts continue after a failed command, and would exit with 0 without its result."""
    print(reason, file=sys.stderr, flush=True)
    if STATE in os.environ:
        Path(os.environ[STATE], "failure").write_text(reason)


def exit_code(returncode: int) -> int:
    return 128 - returncode if returncode < 0 else returncode


def gpu_count() -> int:
    # A map's workers have no rank variables.
    return int(os.environ.get("SWARM_GPUS_PER_NODE", len(list(Path("/dev").glob("nvidia[0-9]*")))))


def spread(tasks: int, nodes: int) -> list[int]:
    return [tasks // nodes + (node < tasks % nodes) for node in range(nodes)]


def compress(counts: list[int]) -> str:
    """[2, 2, 1] is `2(x2),1`."""
    runs = [(count, len(list(same))) for count, same in groupby(counts)]
    return ",".join(f"{count}(x{times})" if times > 1 else str(count) for count, times in runs)


def expand_hosts(text: str | None) -> list[str]:
    hosts = HOSTS if text is None else text.split(",")
    if not set(hosts) <= set(HOSTS):
        raise Unsupported(f"{text} is not among the job's nodes, {','.join(HOSTS)}")
    return hosts


def job_variables() -> dict[str, str]:
    env, nodes = os.environ, len(HOSTS)
    job = 1 + zlib.crc32(env.get("SWARM_JOB", "").encode()) % 10_000_000
    if "SLURM_ARRAY_JOB_ID" in env:
        job = int(env["SLURM_ARRAY_JOB_ID"]) + int(env["SLURM_ARRAY_TASK_ID"])
    tasks = int(env.get("SLURM_NTASKS", nodes * int(env.get("SLURM_NTASKS_PER_NODE", 1))))
    counts = spread(tasks, min(tasks, nodes))
    cpus = max(int(env.get("SLURM_CPUS_ON_NODE", 1)), counts[0] * int(env.get("SLURM_CPUS_PER_TASK", 1)))
    values: dict[str, object] = {
        "JOB_ID JOBID": job,
        "JOB_NUM_NODES NNODES": nodes,
        "JOB_NODELIST NODELIST": ",".join(HOSTS),
        "TASKS_PER_NODE": compress(counts),
        "CPUS_ON_NODE": cpus,
        "JOB_CPUS_PER_NODE": compress([cpus] * nodes),
        "NODEID PROCID LOCALID GTIDS": 0,
        "SUBMIT_DIR": os.getcwd(),
        "SUBMIT_HOST": HOSTS[0],
        "JOB_USER": env.get("USER", ""),
        "CLUSTER_NAME JOB_PARTITION": "swarm",
        "TMPDIR": f"{ROOT}/tmp/.tmp",
    }
    if "SLURM_NTASKS" in env or "SLURM_NTASKS_PER_NODE" in env:
        values["NTASKS NPROCS"] = tasks
    if gpu_count():
        values.update(GPUS_ON_NODE=gpu_count(), JOB_GPUS=",".join(map(str, range(gpu_count()))))
    return {**prefixed(values), "SLURMD_NODENAME": HOSTS[0]}


def prefixed(values: Mapping[str, object]) -> dict[str, str]:
    """A key lists the names of one value."""
    return {f"SLURM_{name}": str(value) for names, value in values.items() for name in names.split()}


def file_name(pattern: str, env: Mapping[str, str]) -> str:
    """Fills in a pattern such as `%x-%j.out`."""
    keys = dict(A="ARRAY_JOB_ID", a="ARRAY_TASK_ID", j="JOB_ID", J="JOB_ID", n="NODEID", s="STEP_ID", t="PROCID")
    keys.update(u="JOB_USER", x="JOB_NAME")
    values = {"%": "%", "N": env["SLURMD_NODENAME"], "A": env["SLURM_JOB_ID"], "s": "batch"}
    values.update({sign: env[f"SLURM_{key}"] for sign, key in keys.items() if f"SLURM_{key}" in env})
    if "SLURM_STEP_ID" in env:
        values["J"] += "." + env["SLURM_STEP_ID"]
    return re.sub(r"%(\d?\d?)(.)", lambda found: values.get(found[2], found[0]).zfill(int(found[1] or 0)), pattern)
