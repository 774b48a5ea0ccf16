"""Tells the node about a process group or an MPI world, and stops one that is known to leave members out.

The node decides, see `node/lease/work/group-watch.ts`.
"""

from __future__ import annotations

import functools
import os
import sys
import traceback
import weakref
from contextlib import closing, suppress
from typing import Any

from _swarm_hooks.finder import stop
from _swarm_ray import total

_TIMEOUT_S = 30
_LIGHTNING = {"lightning", "lightning_fabric", "pytorch_lightning"}

# A program may have a local group before it meets the others, but not train with it. So the next step checks this event
# and group. A strong reference would keep a destroyed group's port open.
_suspect: tuple[str, weakref.ref[Any]] | None = None
_has_stepped = False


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
    # A Slurm step that asks for some of the nodes leaves out the others on purpose.
    if os.environ.get("SLURM_STEP_NUM_NODES") not in (None, os.environ.get("SLURM_JOB_NUM_NODES")):
        return
    original = c10d.init_process_group

    @functools.wraps(original)
    def init_process_group(*args: Any, **settings: Any) -> Any:
        global _suspect
        result = original(*args, **settings)
        # torch 1 has neither hooks for steps nor a way to ask a store for keys.
        with suppress(Exception):
            if tell("started").get("isAlone"):
                _suspect = "working", weakref.ref(sys.modules["torch.distributed"].group.WORLD)
            elif _is_confined(c10d):
                _suspect = "confined", weakref.ref(sys.modules["torch.distributed"].group.WORLD)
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


def watch_steps(optimizer: Any) -> None:
    """`optimizer` is the module `torch.optim.optimizer`."""
    optimizer.register_optimizer_step_pre_hook(_check_step)


def _check_step(*_: object) -> None:
    """By its first step, a training has joined the other members."""
    global _suspect, _has_stepped
    if _has_stepped and _suspect is None:
        return
    suspect, _suspect, _has_stepped = _suspect, None, True
    distributed = sys.modules["torch.distributed"]
    has_group = distributed.is_available() and distributed.is_initialized()
    if suspect and has_group and distributed.group.WORLD is suspect[1]() and tell(suspect[0]).get("mustStop"):
        stop("this process group leaves out the other providers, so each would train a separate model")
    # Set if all members should join one training run.
    if "NNODES" not in os.environ:
        return
    if total.counts():
        total.check_training(distributed.get_world_size() if has_group else 1)
    elif not has_group and os.environ.get("SWARM_NODE_RANK") == os.environ.get("LOCAL_RANK", "0") == "0":
        _stop_separate_models()


def _stop_separate_models() -> None:
    """A program that takes its steps without a library for distributed training does its own share on purpose."""
    packages = {frame.f_globals.get("__name__", "").partition(".")[0] for frame, _ in traceback.walk_stack(sys._getframe())}
    if packages & _LIGHTNING:
        advice = "remove `num_nodes` from Lightning's `Trainer`"
    elif packages & {"accelerate", "deepspeed"}:
        advice = "start the program with `torchrun` instead of `python`"
    else:
        return
    text = f"swarm: each provider trains a separate model. For multi-node training, {advice}."
    print(text, "If this is intended, pass --env WORLD_SIZE=1", file=sys.stderr, flush=True)
    if tell("confined").get("mustStop"):
        stop("the training is stopped")
