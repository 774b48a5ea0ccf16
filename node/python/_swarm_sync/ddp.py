"""Hands each `DistributedDataParallel` to the chosen mode."""

from __future__ import annotations

import inspect
import os
from collections.abc import Callable
from types import ModuleType
from typing import Any

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel
from torch.optim.optimizer import register_optimizer_step_pre_hook

from _swarm_hooks.finder import stop

from . import compressed, refusals
from .local import hooks as local
from .notices import MODE, refuse
from .objects import DataUnpickler
from .patching import around, by_name


def install(_: ModuleType) -> None:
    if "init_sync" not in inspect.signature(DistributedDataParallel.__init__).parameters:
        stop(f"--sync {MODE} does not work with torch {torch.__version__}. Use torch 2.6 or newer")
    build = local.install() if MODE == "local" else compressed.install()
    without_ddp = register_optimizer_step_pre_hook(_refuse_without_ddp)

    def construct(original: Callable[..., None], /, *args: Any, **named: Any) -> None:
        arguments = by_name(original, args, named)
        refusals.check_ddp(arguments)
        without_ddp.remove()

        def initialize(**changes: Any) -> torch.nn.Module:
            original(**{**arguments, "init_sync": False, **changes})
            return arguments["self"]

        build(initialize)

    around(DistributedDataParallel, "__init__", construct)
    for name in ("register_comm_hook", "_register_builtin_comm_hook"):
        refusals.forbid(DistributedDataParallel, name, "a DDP communication hook", "Remove it, or run without --sync")
    if os.environ.get("SWARM_SYNC_PICKLE") != "1":
        dist.distributed_c10d._unpickler = DataUnpickler


def _refuse_without_ddp(*_: object) -> None:
    refuse(
        "a script that trains without DistributedDataParallel",
        "Wrap the model in it and start the script with `torchrun`, or run without --sync",
    )
