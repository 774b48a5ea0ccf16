"""Stops a training of `--total-gpus` whose ranks cannot be right, since its members may have different numbers of GPUs.

What the command itself shows is refused before any lease, in `node/jobs/fields/total.ts`.
"""

from __future__ import annotations

import functools
import os
import sys
import traceback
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


def _refuse_training(problem: str) -> NoReturn:
    # The stack names the program's line, and lets the job's summary find this error above torchrun's own.
    traceback.print_stack(sys._getframe(2))
    if "lightning" in sys.modules or "pytorch_lightning" in sys.modules:
        refuse(f"{problem}: Lightning assumes the same number on each")
    if "TORCHELASTIC_RUN_ID" in os.environ:
        refuse(problem, "Use torchrun's RANK and WORLD_SIZE in the program")
    refuse(problem, "Start it with torchrun and use its RANK and WORLD_SIZE")


def require_value(given: dict[str, str], flag: str, expected: int) -> None:
    """Refuses a launcher's flag that has another number. Words such as `gpu`, and ranges, are left to the launcher."""
    value = given.get(flag, "")
    if value.isdecimal() and int(value) != expected:
        refuse(f"the launcher has {flag} {value} instead of {expected}", "Remove that setting")


def check_process_group(module: Any) -> None:
    """Lightning and many scripts compute a size or rank from their own GPUs, and would wait for missing ranks."""
    original = module.init_process_group

    @functools.wraps(original)
    def init_process_group(*args: Any, **settings: Any) -> Any:
        size = _number(args[3] if len(args) > 3 else settings.get("world_size"), "WORLD_SIZE")
        rank = _number(args[4] if len(args) > 4 else settings.get("rank"), "RANK")
        gpus = counts()
        if size > sum(gpus):
            _refuse_training(f"the program expects {size} ranks")
        member = int(os.environ["SWARM_NODE_RANK"])
        first = sum(gpus[:member])
        # torchrun's dynamic rendezvous numbers the members in its own order.
        is_from_torchrun = "TORCHELASTIC_RUN_ID" in os.environ and str(rank) == os.environ.get("RANK")
        if size == sum(gpus) and rank >= 0 and not is_from_torchrun and not first <= rank < first + gpus[member]:
            _refuse_training(f"the program has computed rank {rank}, which is on another provider")
        return original(*args, **settings)

    module.init_process_group = init_process_group


def _number(given: Any, variable: str) -> int:
    """An argument of `init_process_group`, or the variable that stands in for it. -1 if neither is set."""
    return int(os.environ.get(variable) or -1) if given is None or given == -1 else int(given)


def check_sampler(module: Any) -> None:
    """With a wrong rank, some rows would be read twice and others never. `module` is `torch.utils.data.distributed`."""
    original = module.DistributedSampler.__init__

    @functools.wraps(original)
    def __init__(self: Any, *args: Any, **settings: Any) -> None:
        original(self, *args, **settings)
        distributed = sys.modules["torch.distributed"]
        if not distributed.is_initialized():
            return
        size, rank = distributed.get_world_size(), distributed.get_rank()
        # Fewer shares are right where several ranks hold one copy of the model.
        if self.num_replicas > size or (self.num_replicas == size and self.rank != rank):
            _refuse_training(f"rank {rank} of {size} reads the data as rank {self.rank} of {self.num_replicas}")

    module.DistributedSampler.__init__ = __init__


def check_training(size: int) -> None:
    """`size` is the number of ranks with which this process takes its first step."""
    if size != sum(counts()):
        _refuse_training(f"this process trains with {size} of {sum(counts())} ranks")
