"""Attaches the training to torch. Ranks and world size stay as they are, so samplers and schedules keep their meaning."""

from __future__ import annotations

import atexit
import math
import os
import sys
import threading
import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any

import torch
import torch.distributed as dist
from torch.distributed import device_mesh
from torch.distributed import distributed_c10d as c10d
from torch.distributed.algorithms.join import Join
from torch.nn.parallel import DistributedDataParallel
from torch.optim.optimizer import register_optimizer_step_post_hook, register_optimizer_step_pre_hook

from ..alignment import Model
from ..notices import refuse, say_once
from ..patching import around, before, by_name, call_site, callers, package_of
from ..place import Place
from .channel import Channel
from .collectives import BACKEND, Group
from .dialing import CONTROL
from .session import Session
from .training import Training

_DEFAULT_TIMEOUT_S = 1800
_STOP_TOGETHER_S = 60
# A line that reads the weights after so many steps in a row keeps a moving average or the like.
_READS_IN_A_ROW = 10

_session: Session | None = None
_new_torch_group = c10d.new_group
# For each call stack that reads the weights: at which step it last did, and after how many steps in a row.
_reads: dict[object, tuple[int, int]] = {}
_reading = threading.local()


def install() -> Callable[[Callable[..., torch.nn.Module]], None]:
    dist.Backend.register_backend(BACKEND, _create_group, extended_api=True, devices=["cpu", "cuda"])
    for name, wrapper in _DISTRIBUTED.items():
        around(c10d, name, wrapper)
        # These have imported the functions by name.
        for module in (dist, device_mesh):
            if hasattr(module, name):
                setattr(module, name, getattr(c10d, name))
    before(DistributedDataParallel, "forward", _uncompiled(_before_forward))
    register_optimizer_step_pre_hook(_uncompiled(_on_step(Training.before_step)))
    register_optimizer_step_post_hook(_uncompiled(_on_step(Training.after_step)))
    around(torch.nn.Module, "train", _train)
    for name in ("state_dict", "load_state_dict"):
        around(torch.nn.Module, name, _read_module)
    # `torch.save(model)` and `copy.deepcopy(model)` bypass `state_dict()`.
    for name in ("__reduce_ex__", "__deepcopy__"):
        before(torch.nn.Parameter, name, lambda parameter, *_: _read([parameter]))
    around(torch.optim.lr_scheduler.LRScheduler, "step", _step_schedule)
    before(Join, "__enter__", _enter_join)
    around(Join, "__exit__", _leave_join)
    before(sys, "exit", _note_exit)
    # DDP would refuse to be copied or saved, because its group is the provider's.
    around(DistributedDataParallel, "_check_default_group", lambda *_: None)
    return _build


def flush() -> None:
    if training := _training():
        training.flush()


def _training() -> Training | None:
    return _session.training if _session is not None and _session.pid == os.getpid() else None


def _uncompiled(function: Callable[..., None]) -> Callable[..., None]:
    """Unlike `torch.compiler.disable`, this does not import the compiler before the first call."""
    return torch._disable_dynamo(function)


def _init_process_group(original: Callable[..., None], /, *args: Any, **named: Any) -> None:
    global _session
    if dist.is_initialized():
        return original(*args, **named)
    given = by_name(original, args, named)
    rank, world = (_setting(given.get(name, -1), name.upper()) for name in ("rank", "world_size"))
    timeout_s = given["timeout"].total_seconds() if given.get("timeout") else _DEFAULT_TIMEOUT_S
    place = Place.find(rank, world)
    _session = session = Session(place, timeout_s)
    atexit.register(_at_exit)
    original(BACKEND, store=_provider_store(session), rank=rank, world_size=world)
    dist.group.WORLD.requested_backend = dist.Backend(given.get("backend") or _default_backend(given.get("device_id")))
    backend = "cpu:gloo,cuda:nccl" if torch.cuda.is_available() and given.get("backend") != "gloo" else "gloo"
    session.training.provider_group = _new_torch_group(place.siblings(rank), given.get("timeout"), backend)


def _default_backend(device: torch.device | int | None) -> str:
    return "undefined" if device is None else dist.Backend.default_device_backend_map[torch.device(device).type]


def _setting(given: int, variable: str) -> int:
    if int(given) < 0 and variable not in os.environ:
        raise ValueError(f"the environment variable {variable} is not set. Start the script with `torchrun`")
    return int(given) if int(given) >= 0 else int(os.environ[variable])


def _provider_store(session: Session) -> dist.Store:
    """torch's own store would be on rank 0, and would die with it."""
    place = session.mesh.place
    if place.per_node == 1:
        return dist.HashStore()
    store = dist.TCPStore("127.0.0.1", 0, is_master=True, wait_for_workers=False) if place.is_leader else None
    channel = Channel(session.mesh, "store", CONTROL, place.siblings(place.id), session.training.wait)
    ports = channel.gather(b"%d" % (store.port if store else 0))
    return store or dist.TCPStore("127.0.0.1", int(ports[min(ports)]))


def _create_group(options: Any, _: object) -> Group:
    assert _session is not None
    return Group(_session, options.group_id, list(options.global_ranks_in_group or range(options.group_size)))


def _new_group(original: Callable[..., Any], /, *args: Any, **named: Any) -> Any:
    given = by_name(original, args, named)
    group = original(**{**given, "backend": BACKEND, "pg_options": None, "device_id": None})
    if isinstance(group, Group):
        group.requested_backend = dist.Backend(given.get("backend") or dist.get_backend())
    return group


def _get_backend(original: Callable[..., str], /, group: Any = None) -> str:
    return getattr(group or dist.group.WORLD, "requested_backend", original(group))


def _broadcast_object_list(original: Callable[..., None], /, *args: Any, **named: Any) -> None:
    """Lightning broadcasts paths and decisions that every rank has computed."""
    given = by_name(original, args, named)
    # The script's own `fabric.broadcast` passes through Lightning too.
    caller = next((package_of(each) for each in callers() if each.f_code.co_name != "broadcast"), "")
    if caller in ("lightning", "lightning_fabric", "pytorch_lightning") and given.get("group") is dist.group.WORLD:
        given["src"] = given["group"].substitute(given["src"])
    original(**given)


def _destroy_process_group(original: Callable[..., None], /, group: Any = None) -> None:
    if group is None or group is dist.group.WORLD:
        # Lightning calls this from an exit handler, where an exception would not change the exit code.
        _end() if threading.main_thread().is_alive() else _at_exit()
    original(group)


_DISTRIBUTED: dict[str, Callable[..., Any]] = {
    "init_process_group": _init_process_group,
    "new_group": _new_group,
    "get_backend": _get_backend,
    "get_backend_config": lambda _, group=None: str(dist.BackendConfig(dist.get_backend(group))),
    "broadcast_object_list": _broadcast_object_list,
    "monitored_barrier": lambda _, group=None, *__, **___: dist.barrier(group),
    "destroy_process_group": _destroy_process_group,
}


def _end(has_failed: bool = False) -> None:
    global _session
    if _session is None or _training() is None:
        return
    session, _session = _session, None
    if session.training.is_dirty and session.mesh.peers and not has_failed:
        session.summary.say(
            "the last steps are synchronized only now. If the script has used the final weights, they were this "
            "provider's own: call model.eval() or state_dict() first"
        )
    # In `except` or `finally`, either all ranks stop early together, or this one has crashed.
    error = sys.exc_info()[1]
    is_normal = error is None or (isinstance(error, SystemExit) and not error.code)
    session.end(has_failed, math.inf if is_normal else _STOP_TOGETHER_S)


def _note_exit(code: object = None) -> None:
    """Exit handlers cannot see the exit code, and `mp.spawn` and Hydra turn exceptions into one."""
    if _session is not None and threading.current_thread() is threading.main_thread():
        _session.is_exiting_with_error = bool(code)


def _at_exit() -> None:
    try:
        _end(hasattr(sys, "last_value") or (_session is not None and _session.is_exiting_with_error))
    except Exception:
        traceback.print_exc()
        sys.stdout.flush()
        os._exit(1)


def _build(initialize: Callable[..., torch.nn.Module]) -> None:
    training = _training()
    assert training is not None
    training.add(Model(initialize(process_group=training.provider_group)))


def _before_forward(*_: object, **__: object) -> None:
    if torch.is_grad_enabled() and _session is not None and (training := _training()):
        training.before_forward()
        with _without_flush():
            _session.checkpoint()


def _on_step(hook: Callable[[Training, torch.optim.Optimizer], None]) -> Callable[..., None]:
    def on_step(optimizer: torch.optim.Optimizer, *_: object) -> None:
        training = _training()
        if training and training.owns(each for group in optimizer.param_groups for each in group["params"]):
            hook(training, optimizer)

    return on_step


def _train(original: Callable[..., Any], module: torch.nn.Module, /, mode: bool = True) -> Any:
    return original(module, mode) if mode else _read_module(original, module, mode)


def _read_module(original: Callable[..., Any], module: torch.nn.Module, /, *args: Any, **named: Any) -> Any:
    """These methods call themselves on all submodules, and only the outermost call counts."""
    if torch.compiler.is_compiling() or getattr(_reading, "is_active", False):
        return original(module, *args, **named)
    _read(torch.nn.Module.parameters(module))
    with _without_flush():
        return original(module, *args, **named)


@contextmanager
def _without_flush() -> Iterator[None]:
    _reading.is_active = True
    try:
        yield
    finally:
        _reading.is_active = False


def _read(tensors: Iterable[torch.Tensor]) -> None:
    training = _training()
    if not training or not training.is_dirty or not training.owns(tensors):
        return
    stack, step = tuple((each.f_code, each.f_lineno) for each in callers()), max(training.steps.values(), default=0)
    last, count = _reads.get(stack, (step, 0))
    count = count + step - last if step - last in (0, 1) else 0
    _reads[stack] = step, count
    if count < _READS_IN_A_ROW:
        training.flush()
    else:
        say_once(f"{call_site()} reads the weights in every step, so from now on it gets this provider's own weights")


def _step_schedule(original: Callable[..., None], schedule: Any, /, *args: Any, **named: Any) -> None:
    """A schedule that knows its length marks the last step."""
    original(schedule, *args, **named)
    if schedule.last_epoch == getattr(schedule, "T_max", getattr(schedule, "total_steps", None)):
        flush()


def _enter_join(_: object) -> None:
    if (training := _training()) and training.mesh.place.per_node > 1:
        refuse("join() and several processes per provider", "Use --sync compressed")


def _leave_join(_: object, join: Any, error: object, /, *rest: object) -> None:
    """Replaces torch's own exit, which would only synchronize this process with itself."""
    if error is None and (training := _training()):
        training.align_positions()
