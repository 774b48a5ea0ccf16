"""Refuses, by name, what would train wrongly or would still send everything."""

from __future__ import annotations

from collections.abc import Mapping
from types import ModuleType
from typing import Any

import torch
import torch.distributed as dist

from .notices import refuse
from .patching import before

_USE_DDP = "Use DistributedDataParallel, or run without --sync"
_DDP_OPTIONS = ("device_mesh", "mixed_precision", "delay_all_reduce_named_params", "skip_all_reduce_unused_params")


def forbid(owner: Any, name: str, what: str, advice: str = _USE_DDP) -> None:
    before(owner, name, lambda *_, **__: refuse(what, advice))


def fsdp(module: ModuleType) -> None:
    forbid(module.FullyShardedDataParallel, "__init__", "FSDP")


def fully_shard(module: ModuleType) -> None:
    forbid(module.FSDPState, "__init__", "FSDP (fully_shard)")


def zero(module: ModuleType) -> None:
    forbid(module.ZeroRedundancyOptimizer, "__init__", "ZeRO (ZeroRedundancyOptimizer)", "Use the plain optimizer")


def deepspeed(module: ModuleType) -> None:
    forbid(module, "initialize", "DeepSpeed and its ZeRO")


def check_capture() -> None:
    """A replay runs no Python, so the providers would exchange nothing."""
    if torch.cuda.is_initialized() and torch.cuda.is_current_stream_capturing():
        refuse("a training step inside a CUDA graph", "Call the DDP model and the optimizer outside of the graph")


def check_ddp(arguments: Mapping[str, Any]) -> None:
    for option in _DDP_OPTIONS:
        if arguments.get(option):
            refuse(f"DDP's option {option}", "Remove it, or run without --sync")
    if dist.get_world_size(arguments.get("process_group")) != dist.get_world_size():
        refuse("DDP over a subgroup, as in tensor or pipeline parallelism")
    for name, layer in arguments["module"].named_modules():
        if isinstance(layer, torch.nn.SyncBatchNorm):
            refuse(f"SyncBatchNorm (layer {name})", "Use BatchNorm, or run without --sync")
    if any(type(each).__name__ == "DTensor" for each in arguments["module"].parameters()):
        refuse("tensor parallelism (DTensor)")
