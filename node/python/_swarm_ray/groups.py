"""Tells the node about a process group or an MPI world, and stops one that is known to leave members out.

The node decides, see `node/lease/work/group-watch.ts`.
"""

from __future__ import annotations

import functools
import os
import sys
import weakref
from contextlib import closing, suppress
from typing import Any

from _swarm_hooks.finder import stop

_TIMEOUT_S = 30


def tell(event: str) -> dict[str, bool]:
    """Returns the node's answer, which is empty if there is none."""
    import http.client
    import json

    with suppress(KeyError, OSError, ValueError, http.client.HTTPException):
        address = os.environ["SWARM_API"].rpartition("/")[2]
        with closing(http.client.HTTPConnection(address, timeout=_TIMEOUT_S)) as node:
            node.request("POST", "/group", json.dumps({"event": event}), {"content-type": "application/json"})
            return dict(json.load(node.getresponse()))
    return {}


def watch(c10d: Any) -> None:
    """`c10d` is the module `torch.distributed.distributed_c10d`."""
    original = c10d.init_process_group

    @functools.wraps(original)
    def init_process_group(*args: Any, **settings: Any) -> Any:
        result = original(*args, **settings)
        # torch 1 has neither hooks for steps nor a way to ask a store for keys.
        with suppress(Exception):
            if tell("started").get("isAlone"):
                _check_first_step("working")
            elif _is_confined(c10d):
                _check_first_step("confined")
        return result

    c10d.init_process_group = init_process_group


def _is_confined(c10d: Any) -> bool:
    """torchrun's agents connect the members, also if the script then makes a group of its own on each.

    No rank waits for the others, so perhaps only the last one finds out.
    """
    if os.environ.get("GROUP_WORLD_SIZE", "1") == "1" or os.environ.get("SWARM_SYNC") == "local":
        return False
    store, agent = c10d._get_default_store(), os.environ["GROUP_RANK"]
    keys = [f"swarm/agent/{rank}" for rank in range(c10d.get_world_size())]
    store.set(keys[c10d.get_rank()], agent)
    return bool(store.check(keys)) and all(store.get(key) == agent.encode() for key in keys)


def _check_first_step(event: str) -> None:
    """A program may have a local group before it meets the others, but not train with it."""
    is_checked = False
    distributed = sys.modules["torch.distributed"]
    # A strong reference would keep a destroyed group's port open.
    group = weakref.ref(distributed.group.WORLD)

    def check(*_: object) -> None:
        nonlocal is_checked
        if is_checked:
            return
        is_checked = True
        if distributed.is_initialized() and distributed.group.WORLD is group() and tell(event).get("mustStop"):
            stop("this process group leaves out the other providers, so each would train a separate model")

    sys.modules["torch.optim.optimizer"].register_optimizer_step_pre_hook(check)
