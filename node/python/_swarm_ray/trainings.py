"""Tells the user if each member of a job trains a model of its own, although its libraries could make one training.

Programs that use no such library do their own share on purpose, so nothing is said about them.
"""

import atexit
import contextlib
import functools
import os
import sys
import threading
import time

# Some programs make their optimizer before they meet the others.
WAIT_S = 15
_LOOK_EVERY_S = 0.5
_LIGHTNING = ("lightning.pytorch.trainer.trainer", "pytorch_lightning.trainer.trainer")


def watch(module):
    """Begins to look when the program makes its first optimizer. `module` is `torch.optim.optimizer`."""
    if os.environ.get("SWARM_NODE_RANK") != "0" or os.environ.get("LOCAL_RANK", "0") != "0":
        return
    optimizer = module.Optimizer
    original = optimizer.__init__
    is_first = True

    # It stays in place, since the program may have wrapped it in turn.
    @functools.wraps(original)
    def __init__(self, *args, **settings):
        nonlocal is_first
        original(self, *args, **settings)
        if is_first:
            is_first = False
            with contextlib.suppress(Exception):
                _Watch().start()

    optimizer.__init__ = __init__


class _Watch(threading.Thread):
    def __init__(self):
        super().__init__(name="swarm-trainings", daemon=True)
        self._nodes = int(os.environ["SWARM_NUM_NODES"])
        self._is_over = self._is_joined()
        # A short program can end before the thread has decided.
        atexit.register(self._decide)

    def run(self):
        deadline = time.monotonic() + WAIT_S
        while not self._is_over and time.monotonic() < deadline:
            time.sleep(_LOOK_EVERY_S)
            self._is_over = self._is_over or self._is_joined()
        self._decide()

    def _is_joined(self):
        distributed = sys.modules.get("torch.distributed")
        is_up = distributed is not None and distributed.is_available() and distributed.is_initialized()
        return is_up and distributed.get_world_size() >= self._nodes

    def _decide(self):
        if self._is_over:
            return
        self._is_over = True
        advice = _advice(self._nodes)
        if advice is not None:
            text = f"swarm: each of the {self._nodes} providers trains a separate model. For multi-node training, {advice}."
            print(text, "If this is intended, pass --env WORLD_SIZE=1", file=sys.stderr, flush=True)


def _advice(nodes):
    """What makes one training of it, or None if the program uses no library for that."""
    if any(name in sys.modules for name in _LIGHTNING):
        return f"remove `num_nodes` from Lightning's `Trainer`, or set num_nodes={nodes}"
    distributed = sys.modules.get("torch.distributed")
    state = getattr(sys.modules.get("accelerate.state"), "PartialState", None)
    uses_others = getattr(state, "_shared_state", None) or "deepspeed" in sys.modules
    if uses_others or (distributed is not None and distributed.is_available() and distributed.is_initialized()):
        return "start the program with `torchrun` instead of `python`"
    return None
