"""Stops a training of `--total-gpus` whose ranks cannot be right, since its members may have different numbers of GPUs.

What the command itself shows is refused before any lease, in `node/jobs/fields/total.ts`.
"""

from __future__ import annotations

import functools
import os
import sys
from typing import Any, NoReturn

from _swarm_hooks.finder import stop


def counts() -> list[int]:
    """The members' numbers of GPUs by rank. Empty without `--total-gpus`."""
    return [int(count) for count in os.environ.get("SWARM_NODE_GPUS", "").split(",") if count]


def refuse(problem: str, fix: str = "") -> NoReturn:
    layout = ", ".join(map(str, counts()))
    equal = "replace --total-gpus with --nodes and --gpus"
    advice = f"{fix}, or {equal}" if fix else f"To use it, {equal}"
    stop(f"the providers of this job have {layout} GPUs, but {problem}. {advice}")


def require_value(given: dict[str, str], flag: str, expected: int) -> None:
    """Refuses a launcher's flag that has another number. Words such as `gpu`, and ranges, are left to the launcher."""
    value = given.get(flag, "")
    if value.isdecimal() and int(value) != expected:
        refuse(f"the launcher has {flag} {value} instead of {expected}", "Remove that setting")


def check_world_size(module: Any) -> None:
    """Lightning and many scripts multiply the nodes by their own GPUs, and would wait for ranks that never come."""
    original = module.init_process_group

    @functools.wraps(original)
    def init_process_group(*args: Any, **settings: Any) -> Any:
        size = args[3] if len(args) > 3 else settings.get("world_size", -1)
        if size is None or size == -1:
            size = os.environ.get("WORLD_SIZE") or 0
        if int(size) > sum(counts()):
            refuse(f"the program expects {size} ranks: like Lightning, it assumes the same number on each")
        return original(*args, **settings)

    module.init_process_group = init_process_group


def check_steps(module: Any) -> None:
    """By its first step, a training has joined the other members. `module` is `torch.optim.optimizer`."""
    gpus = counts()
    is_checked = False

    def check(*_: object) -> None:
        nonlocal is_checked
        if is_checked:
            return
        is_checked = True
        distributed = sys.modules["torch.distributed"]
        size = distributed.get_world_size() if distributed.is_available() and distributed.is_initialized() else 1
        # One process for each member may use all of that member's GPUs. Only its rank tells that from a local group.
        is_one_per_member = size == len(gpus) and str(distributed.get_rank()) == os.environ.get("SWARM_NODE_RANK")
        if size != sum(gpus) and not is_one_per_member:
            fix = "Start it with torchrun, pass --env WORLD_SIZE=1 for separate models"
            refuse(f"this process trains with {size} of {sum(gpus)} ranks", fix)

    module.register_optimizer_step_pre_hook(check)
