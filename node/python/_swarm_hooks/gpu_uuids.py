"""DeepSpeed's launcher reads `CUDA_VISIBLE_DEVICES` as numbers, and overwrites it with those of its slots.

Where a sandbox selects its GPUs by UUID, the launcher would fail, or take GPUs that the job has not leased.
"""

from __future__ import annotations

import os
from typing import Any

_VISIBLE = "CUDA_VISIBLE_DEVICES"
# The launcher gets this variable for its slots instead.
_SLOTS = "DEEPSPEED_VISIBLE_SLOTS"


def keep_in_deepspeed(module: Any) -> None:
    """`module` is `deepspeed.accelerator.cuda_accelerator`."""
    visible = os.environ.get(_VISIBLE, "")
    if not visible.startswith(("GPU-", "MIG-")):
        return
    uuids = visible.split(",")

    def set_visible_devices_envs(_: object, env: dict[str, str], slots: list[int]) -> None:
        if max(slots) >= len(uuids):
            raise SystemExit(f"swarm: DeepSpeed asks for GPU {max(slots)}, but this job has {len(uuids)} here")
        env[_SLOTS] = ",".join(map(str, slots))
        env[_VISIBLE] = ",".join(uuids[slot] for slot in slots)

    module.CUDA_Accelerator.visible_devices_envs = lambda _: [_SLOTS]
    module.CUDA_Accelerator.set_visible_devices_envs = set_visible_devices_envs
