"""Keeps a barrier from choosing a GPU on members with unequal numbers of them.

If a barrier is a group's first collective, torch starts NCCL on the GPU numbered rank modulo the local count. With 3 and
2 GPUs, that differs from `LOCAL_RANK`. Only some ranks then connect again for the next collective, and all of them hang.
The program's own choice is not known yet, so such a barrier runs on the CPU.
"""

from __future__ import annotations

import functools
import weakref
from datetime import timedelta
from typing import Any

# Rank 0 often prepares the data before this barrier, for longer than Gloo's default.
_TIMEOUT = timedelta(days=7)


def install(c10d: Any) -> None:
    """`c10d` is the module `torch.distributed.distributed_c10d`."""
    # torch 1 cannot tell a group's backends.
    if not hasattr(c10d, "get_backend_config"):
        return
    original = c10d.barrier
    cpu_groups: weakref.WeakKeyDictionary[Any, Any] = weakref.WeakKeyDictionary()

    @functools.wraps(original)
    def barrier(group: Any = None, async_op: bool = False, device_ids: Any = None, *args: Any, **settings: Any) -> Any:
        world = c10d.GroupMember.WORLD
        is_for_all = world is not None and group in (None, world)
        if is_for_all and device_ids is None and _has_no_gpu_yet(c10d, world):
            if world not in cpu_groups:
                cpu_groups[world] = c10d.new_group(backend="gloo", timeout=_TIMEOUT)
            group = cpu_groups[world]
        return original(group, async_op, device_ids, *args, **settings)

    c10d.barrier = barrier


def _has_no_gpu_yet(c10d: Any, group: Any) -> bool:
    """The answer is the same on every rank, since they all count the same collectives."""
    if c10d.get_backend_config(group) != "cuda:nccl" or getattr(group, "bound_device_id", None) is not None:
        return False
    return hasattr(group, "_get_sequence_number_for_group") and group._get_sequence_number_for_group() == 0
