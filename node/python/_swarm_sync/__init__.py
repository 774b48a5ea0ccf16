"""`--sync`: changes how an unchanged DDP script synchronizes between providers (docs/decisions/slow-links.md).

Every Python of the job imports this file, so it must not import torch.
"""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType

from _swarm_hooks.finder import lazy

_COMMON = {
    "torch": "ddp:install",
    "torch.distributed.fsdp.fully_sharded_data_parallel": "refusals:fsdp",
    "torch.distributed.fsdp._fully_shard._fsdp_state": "refusals:fully_shard",
    "torch.distributed.optim.zero_redundancy_optimizer": "refusals:zero",
    "deepspeed": "refusals:deepspeed",
}
_LOCAL = {
    "torch.distributed.launcher.api": "local.torchrun:detach",
    "transformers.trainer_callback": "local.libraries:transformers",
    "lightning.pytorch.loops.fit_loop": "local.libraries:lightning",
    "pytorch_lightning.loops.fit_loop": "local.libraries:lightning",
}


def import_hooks(mode: str) -> dict[str, Callable[[ModuleType], None]]:
    """What to call after each module has been imported."""
    targets = {**_COMMON, **(_LOCAL if mode == "local" else {})}
    return {name: lazy(*f"{__name__}.{target}".split(":")) for name, target in targets.items()}
