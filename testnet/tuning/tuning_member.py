"""Runs the fine-tuning program as one member, with local directories in place of its node, and measures it."""

from __future__ import annotations

import itertools
import os
import runpy
import shutil
import signal
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import Any

import bitsandbytes
import torch.distributed as dist

import swarm
from _swarm_weights import Weights

PROGRAM = Path(__file__).parents[2] / "node/workloads/fine-tuning/program"


def memory_kib(field: str) -> int:
    return int(Path("/proc/self/status").read_text().split(f"{field}:")[1].split()[0])


def replace_storage(root: Path) -> None:
    def put(path: str, content: bytes) -> None:
        if path == os.environ.get("KILL_AT_WRITE"):
            os.kill(os.getpid(), signal.SIGKILL)
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        with tempfile.NamedTemporaryFile(dir=root, delete=False) as file:
            file.write(content)
        os.replace(file.name, root / path)

    vars(swarm.storage).update(
        put=put,
        get=lambda path: (root / path).read_bytes(),
        download=lambda path, into: shutil.copyfile(root / path, into),
        exists=lambda path: (root / path).exists(),
        ls=lambda path: [{"name": f"{path}/{name}"} for name in os.listdir(root / path)],
        remove=lambda path, deep: shutil.rmtree(root / path),
    )


def stall(program: dict[str, Any], owner: str, method: str, call: str) -> None:
    """Makes one call of a method endless. As in a long torch operation, Python runs no signal handler meanwhile."""
    original = getattr(program[owner], method)
    calls = itertools.count(1)

    def stalling(*args: Any) -> Any:
        if next(calls) == int(call):
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
            print("stalled", flush=True)
            time.sleep(3600)
        return original(*args)

    setattr(program[owner], method, stalling)


def main(storage: str) -> dict[str, Any]:
    counts: Counter[str] = Counter()
    steps: list[int] = []

    def count(key: str, owner: Any, name: str, size: Any) -> None:
        original = getattr(owner, name)

        def counted(*args: Any) -> Any:
            counts[key] += size(*args)
            return original(*args)

        setattr(owner, name, counted)

    def upload(tensor: Any, _peer: int) -> int:
        if dist.get_rank() == 0:
            time.sleep(tensor.nbytes * 8e-6 / float(os.environ.get("FIRST_UPLINK_MBPS", "inf")))
        return tensor.nbytes

    count("readBytes", Weights, "chunks", lambda _weights, _path, _offset, length: length)
    count("sentBytes", dist, "isend", upload)
    replace_storage(Path(storage))
    folder = swarm.data.folder
    files = {name: folder(name) for name in ("training", "validation") if os.path.exists(folder(name))}
    if "RESUME_FROM" in os.environ:
        files["resume"] = f"{os.environ['RESUME_FROM']}/resume/checkpoint.pt"
    vars(swarm.data).update(names=lambda: list(files), files=lambda name: iter([files[name]]), wait_all=folder)
    vars(swarm).update(report=lambda step, **_: steps.append(step))
    bitsandbytes.nn.modules.has_avx512bf16 = lambda: True  # The program must avoid what it does on such CPUs.

    sys.path.insert(0, str(PROGRAM))
    program = runpy.run_path(str(PROGRAM / "finetune.py"))
    if "STALL_AT" in os.environ and int(os.environ["RANK"]) == int(os.environ["WORLD_SIZE"]) - 1:
        stall(program, *os.environ["STALL_AT"].split())
    imports_kib = memory_kib("VmRSS")
    program["main"]()
    gpu_mib = sys.modules["mock_cuda"].counters().peak / 2**20 if "mock_cuda" in sys.modules else 0
    return {**counts, "steps": steps, "peakMib": (memory_kib("VmHWM") - imports_kib) / 1024, "peakGpuMib": gpu_mib}
