"""Finds the steps and waits in torch. No hook changes a tensor, communicates, or becomes part of a compiled graph."""

from __future__ import annotations

import functools
import os
import re
import threading
import weakref
from collections.abc import Callable
from typing import Any

import torch
import torch.distributed as dist
from torch.compiler import disable
from torch.nn.parallel import DistributedDataParallel
from torch.optim.optimizer import Optimizer, register_optimizer_step_post_hook

from _swarm_sync.notices import MODE

from .clocks import GpuClock, HostClock
from .guard import guarded
from .meter import Meter
from .timeline import Mark
from .wrappers import ObservedMethod, observed, outside_graphs

_COMMUNICATION = re.compile(r"_?(all_?(reduce|gather|to_?all)|reduce|broadcast|gather|scatter|barrier|send|recv)")
_NO_BACKWARD = -1

_meter = Meter()
_training_thread = 0


def install() -> None:
    """The other hooks follow when training starts, because they import the compiler, which takes seconds."""
    DistributedDataParallel.__init__ = observed(DistributedDataParallel.__init__, _on_ddp)
    Optimizer.add_param_group = observed(Optimizer.add_param_group, _on_param_group)


def _on_param_group(optimizer: Any, /, *_: object, **__: object) -> Callable[[], None]:
    return lambda: _start([each for group in optimizer.param_groups[-1:] for each in group["params"]])


def _on_ddp(ddp: Any, /, module: Any, *_: object, **__: object) -> Callable[[], None]:
    _start(list(module.parameters()))
    _meter.mark(Mark.START)
    trainable = [each for each in module.parameters() if each.requires_grad]
    size = sum(each.numel() * each.element_size() for each in trainable)
    _meter.facts.update(strategy=MODE or "ddp", gradientBytes=size, isStarting=True)
    if MODE != "local":
        _meter.mark(Mark.WAIT)
    return lambda: _after_ddp(ddp, trainable)


def _after_ddp(ddp: Any, trainable: list[torch.Tensor]) -> None:
    _meter.mark(Mark.START)
    _meter.facts["isStarting"] = False
    if _meter.timeline is not None and not MODE:
        with torch.enable_grad():
            hook = outside_graphs(_Backward(ddp).on_gradient)
            # Unlike a tensor's hooks, those of its gradient accumulator are neither saved nor copied with the model.
            for index, parameter in enumerate(trainable):
                torch.autograd.graph.get_gradient_edge(parameter).node.register_prehook(functools.partial(hook, index))


def _start(parameters: list[torch.Tensor]) -> None:
    global _training_thread
    if not dist.is_initialized() or dist.get_world_size() <= int(os.environ.get("LOCAL_WORLD_SIZE", 1)):
        return
    _training_thread = threading.get_ident()
    _meter.facts.update(rank=dist.get_rank(), world=dist.get_world_size())
    timeline, clock = _meter.timeline, _clock(parameters)
    if timeline is None:
        register_optimizer_step_post_hook(outside_graphs(_on_step))
        # `--sync local` counts its own waits.
        if MODE != "local":
            _time_collectives()
    # A model may move to its GPU after its optimizer was made.
    if timeline is None or (isinstance(timeline.clock, HostClock) and isinstance(clock, GpuClock)):
        _meter.start(clock)


def _clock(parameters: list[torch.Tensor]) -> HostClock | GpuClock:
    device = next((each.device for each in parameters if each.is_cuda), None)
    # The parameters may be offloaded to the CPU.
    if device is None and torch.cuda.is_initialized() and torch.cuda.memory_allocated():
        device = torch.cuda.current_device()
    return HostClock() if device is None or MODE == "local" else GpuClock(torch, device)


def _on_step(optimizer: Optimizer, *_: object) -> None:
    if type(optimizer).__name__ == "ZeroRedundancyOptimizer":
        _meter.facts["strategy"] = "other"
    _meter.step(optimizer)


class _Backward:
    """DDP waits for the gradients in a callback at the end of the backward pass. This queues one on each side of it."""

    def __init__(self, ddp: Any) -> None:
        self._ddp = weakref.ref(ddp)
        self._task = _NO_BACKWARD
        self._first_parameter: int | None = None

    def on_gradient(self, parameter: int, _: object) -> None:
        task = torch._C._current_graph_task_id()
        if task <= _NO_BACKWARD:
            raise RuntimeError("torch._C._current_graph_task_id knows no backward pass")
        if task == self._task:
            return
        self._task = task
        if self._first_parameter is None:
            self._first_parameter = parameter
        # Reentrant checkpointing nests further passes, which begin at other parameters.
        _after_backward(lambda: self._before_wait(parameter == self._first_parameter))

    def _before_wait(self, is_outermost: bool) -> None:
        _meter.mark(Mark.WAIT)
        _after_backward(lambda: self._after_wait(is_outermost))

    def _after_wait(self, is_outermost: bool) -> None:
        _meter.mark(Mark.RESUME)
        # A compiled optimizer runs no hook. The attribute is false under `no_sync()`.
        if is_outermost and (ddp := self._ddp()) is not None and ddp.require_forward_param_sync:
            _meter.step(self)


def _after_backward(callback: Callable[[], None]) -> None:
    torch.autograd.Variable._execution_engine.queue_callback(disable(guarded(callback)))


def _time_collectives() -> None:
    """Functions such as `dist.all_reduce` stay as they are, since the compiler recognizes them by identity."""
    for name in filter(_COMMUNICATION.match, dir(dist.ProcessGroup)):
        observer = _on_message if name.startswith(("send", "recv")) else _on_wait
        setattr(dist.ProcessGroup, name, ObservedMethod(dist.ProcessGroup, name, observer))
    dist.Work.wait = ObservedMethod(dist.Work, "wait", _on_wait)
    # DDP broadcasts buffers with it.
    dist._broadcast_coalesced = disable(observed(dist._broadcast_coalesced, _on_wait))


def _on_wait(*_: object, **__: object) -> Callable[[], None] | None:
    # On GPUs, the backward pass has its own thread. Other threads do not hold up the step.
    if threading.get_ident() != _training_thread and torch._C._current_graph_task_id() == _NO_BACKWARD:
        return None
    _meter.mark(Mark.WAIT)
    return lambda: _meter.mark(Mark.RESUME)


def _on_message(*_: object, **__: object) -> Callable[[], None] | None:
    resume = _on_wait()
    if resume is not None and _meter.facts["strategy"] == "other":
        _meter.facts["strategy"] = "pipeline"
    return resume
