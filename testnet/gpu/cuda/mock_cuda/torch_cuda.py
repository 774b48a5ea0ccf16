"""Replaces the functions of `torch.cuda` that a CPU build lacks."""

import contextlib
import types
from typing import Any

import torch
from torch import accelerator

from mock_cuda.device import counters, library


def _index(device: Any = None) -> int:
    index = device if device is None or isinstance(device, int) else torch.device(device).index
    return accelerator.current_device_index() if index is None else index


def _exchange_device(index: int) -> int:
    old = _index()
    if index >= 0:
        accelerator.set_device_index(index)
    return old


class Stream(torch.Stream):  # type: ignore[misc]
    def __new__(cls, device: Any = None, priority: int = 0, **named: Any) -> Any:
        if named:
            return super().__new__(cls, **named)
        return super().__new__(cls, f"cuda:{_index(device)}", priority=priority)


class Event:
    def __new__(cls, enable_timing: bool = False, **_: Any) -> Any:
        return torch.Event("cuda", enable_timing=enable_timing)


def _new_storage(cls: type, *args: Any, device: Any = None, **named: Any) -> Any:
    """A CPU build allocates no bare storage on CUDA, which `torch.load` and `deepcopy` need."""
    if device is not None and torch.device(device).type == "cuda":
        return torch.empty(args[0] if args else 0, dtype=torch.uint8, device=device).untyped_storage()
    return torch._C.StorageBase.__new__(cls, *args, **named, **({} if device is None else {"device": device}))


torch.UntypedStorage.__new__ = _new_storage

# Dynamo tells torch's functions apart by identity, so each name needs its own.
_IDLE = "_lazy_init init _lazy_call manual_seed manual_seed_all set_rng_state set_rng_state_all empty_cache"
_PROPERTIES = types.SimpleNamespace(name="Mock GPU", major=8, minor=9, total_memory=24 << 30, multi_processor_count=128)
vars(torch.cuda).update(
    {name: lambda *_, **__: None for name in _IDLE.split()},
    is_available=lambda: library().mock_device_count() > 0,
    is_initialized=lambda: counters().device_mask != 0,
    device_count=lambda: library().mock_device_count(),
    current_device=_index,
    set_device=lambda device: accelerator.set_device_index(_index(device)),
    _exchange_device=_exchange_device,
    _maybe_exchange_device=lambda index: _exchange_device(index),
    synchronize=lambda device=None: accelerator.synchronize(_index(device)),
    Stream=Stream,
    Event=Event,
    current_stream=lambda device=None: accelerator.current_stream(_index(device)),
    default_stream=lambda device=None: Stream(stream_id=0, device_index=_index(device), device_type=1),
    set_stream=lambda stream: accelerator.set_stream(stream),
    stream=lambda stream: stream or contextlib.nullcontext(),
    is_current_stream_capturing=lambda: False,
    is_bf16_supported=lambda *_, **__: True,
    get_device_properties=lambda device=None: _PROPERTIES,
    get_device_capability=lambda device=None: (8, 9),
    get_device_name=lambda device=None: _PROPERTIES.name,
    get_rng_state=lambda device=None: torch.zeros(16, dtype=torch.uint8),
    get_rng_state_all=lambda: [torch.cuda.get_rng_state()] * torch.cuda.device_count(),
    memory_allocated=lambda device=None: counters().bytes,
    max_memory_allocated=lambda device=None: counters().peak,
    memory_reserved=lambda device=None: counters().bytes,
    max_memory_reserved=lambda device=None: counters().peak,
    mem_get_info=lambda device=None: (_PROPERTIES.total_memory - counters().bytes, _PROPERTIES.total_memory),
    reset_peak_memory_stats=lambda device=None: library().mock_reset_peak(),
)
vars(torch.cuda.random).update({name: value for name, value in vars(torch.cuda).items() if "rng_state" in name})
torch.cuda.amp.common.amp_definitely_not_available = lambda: False
torch.cuda.nccl.version = lambda: (2, 29, 0)
