"""torchrun's agents meet at rank 0, and need each other to the end. Here each runs alone, and its workers get their ranks."""

from __future__ import annotations

import os
from collections.abc import Callable
from types import ModuleType
from typing import Any

from torch.distributed.elastic.agent.server import local_elastic_agent

from ..patching import around, before


def detach(api: ModuleType) -> None:
    around(api, "launch_agent", _launch_alone)


def _launch_alone(original: Callable[..., Any], config: Any, /, *args: Any, **named: Any) -> Any:
    if config.max_nodes > 1:
        config.min_nodes = config.max_nodes = 1
        # A restarted worker could not rejoin.
        config.max_restarts = 0
        config.rdzv_backend, config.rdzv_endpoint, config.local_addr = "c10d", "127.0.0.1:0", "127.0.0.1"
        config.rdzv_configs = {"is_host": True}
        before(local_elastic_agent, "start_processes", _assign_ranks)
    return original(config, *args, **named)


def _assign_ranks(*_: object, envs: dict[int, dict[str, str]], **__: object) -> None:
    node, nodes = int(os.environ["SWARM_NODE_RANK"]), int(os.environ["SWARM_NUM_NODES"])
    for local_rank, env in envs.items():
        env["RANK"] = env["ROLE_RANK"] = str(node * len(envs) + local_rank)
        env["WORLD_SIZE"] = env["ROLE_WORLD_SIZE"] = str(nodes * len(envs))
        env["GROUP_RANK"], env["GROUP_WORLD_SIZE"] = str(node), str(nodes)
