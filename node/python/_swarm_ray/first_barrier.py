"""Keeps a barrier from choosing a GPU on members with unequal numbers of them.

If a barrier is a group's first collective, torch starts NCCL on the GPU numbered rank modulo the local count. With 3 and
2 GPUs, that differs from `LOCAL_RANK`. Only some ranks then connect again for the next collective, and all of them hang.
The program's own choice is not known yet, so such a barrier runs on the CPU.
"""

from __future__ import annotations

import functools
import os
import weakref
from datetime import timedelta
from typing import Any

from _swarm_ray import launchers, total


def install(c10d: Any) -> None:
    """`c10d` is the module `torch.distributed.distributed_c10d`."""
    # torch 1 cannot tell a group's backends.
    if not hasattr(c10d, "get_backend_config") or not _may_pick_wrong_gpu():
        return
    original = c10d.barrier
    cpu_groups: weakref.WeakKeyDictionary[Any, Any] = weakref.WeakKeyDictionary()

    @functools.wraps(original)
    def barrier(group: Any = None, async_op: bool = False, device_ids: Any = None, *args: Any, **settings: Any) -> Any:
        world = c10d.GroupMember.WORLD
        is_for_all = world is not None and group in (None, world)
        # Only some ranks may pass `device_ids`, and all must wait in the same group.
        if is_for_all and _has_no_gpu_yet(c10d, world):
            if world not in cpu_groups:
                cpu_groups[world] = c10d.new_group(backend="gloo", timeout=_timeout_of(c10d, world))
            group, device_ids = cpu_groups[world], None
        return original(group, async_op, device_ids, *args, **settings)

    c10d.barrier = barrier


def _may_pick_wrong_gpu() -> bool:
    """Whether any member's first rank is no multiple of its number of GPUs. The answer is the same on every rank."""
    gpus = total.counts()
    if launchers.ANY_ORDER in os.environ:
        return len(set(gpus)) > 1
    return any(sum(gpus[:member]) % count != 0 for member, count in enumerate(gpus))


def _timeout_of(c10d: Any, group: Any) -> timedelta:
    try:
        return group._get_backend(c10d.torch.device("cuda")).options._timeout
    except (AttributeError, RuntimeError):
        # torch has no public way to read it.
        return c10d.default_pg_timeout


def _has_no_gpu_yet(c10d: Any, group: Any) -> bool:
    """The answer is the same on every rank, since they all count the same collectives."""
    if c10d.get_backend_config(group) != "cuda:nccl" or getattr(group, "bound_device_id", None) is not None:
        return False
    return hasattr(group, "_get_sequence_number_for_group") and group._get_sequence_number_for_group() == 0
