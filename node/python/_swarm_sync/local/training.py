"""One process's part in the training: which models it has, and when it flushes.

A *flush* pauses all scripts, exchanges all that has not been sent, and leaves the same weights on all ranks. Any rank can
ask for one alone. The others take part when they reach its position, or when they wait for it.
"""

from __future__ import annotations

import functools
import gc
import hashlib
import json
import math
import threading
import time
import weakref
from collections.abc import Callable, Collection, Iterable

import torch
import torch.distributed as dist
from torch.nn import Parameter

from ..alignment import Model, align, digest, layout
from ..notices import SyncError, refuse, say_once, tell_node
from ..pieces import Piece, split
from ..refusals import check_capture
from .channel import Channel
from .dialing import CONTROL
from .edits import Edits
from .leader import Leader
from .mesh import Mesh
from .summary import Summary
from .waiting import wait


class Training:
    def __init__(self, mesh: Mesh, summary: Summary) -> None:
        self.mesh, self._summary = mesh, summary
        self.models: list[Model] = []
        # The processes of this provider, which use plain DDP among themselves.
        self.provider_group: dist.ProcessGroup = None
        self.steps: weakref.WeakKeyDictionary[torch.optim.Optimizer, int] = weakref.WeakKeyDictionary()
        self.is_dirty = self.is_started = False
        self._named: dict[torch.Tensor, str] = {}
        self._pieces: list[Piece] = []
        self._frozen: list[tuple[torch.Tensor, str]] = []
        self._frozen_edits = Edits([])
        self._identity = hashlib.sha256()
        self._leader: Leader | None = None
        self._learning_rates: list[float] = []
        self._flushes = 0
        # A checkpoint may be written by another thread.
        self._lock = threading.RLock()
        place, self._block = mesh.place, functools.partial(wait, mesh)
        self._setup = Channel(mesh, "setup", CONTROL, range(place.world), self.wait)
        self._buffers = Channel(mesh, "buffers", CONTROL, place.leaders, self._block)
        self._forwards = Channel(mesh, "forward", CONTROL, place.siblings(place.id), self.wait)
        self._pauses = Channel(mesh, "pause", CONTROL, place.siblings(place.id), self._block)

    @property
    def position(self) -> int:
        return self.mesh.status[self.mesh.place.id].position

    def owns(self, tensors: Iterable[torch.Tensor]) -> bool:
        return any(each in self._named for each in tensors)

    def changed_frozen(self) -> dict[torch.Tensor, str]:
        """Such as a moving average that is part of the model."""
        return dict(self._frozen[index] for index in sorted(self._frozen_edits.find()))

    def wait(self, awaited: Callable[[], Collection[int]]) -> None:
        """Waits for the scripts of other ranks, and meanwhile joins the rounds and flushes that hold them up."""

        def duty(processes: list[int]) -> Callable[[], object] | None:
            for each in self.mesh.present(processes):
                if self.mesh.status[each].done:
                    raise SyncError(f"{self.mesh.place.name(each)} has ended, but this rank still waits for it")
                if self.mesh.status[each].ready > self.mesh.status[self.mesh.place.id].ready:
                    refuse(
                        f"a forward pass with gradients on {self.mesh.place.name(each)} alone",
                        "Put it under torch.no_grad()",
                    )
            return self._duty(processes)

        wait(self.mesh, awaited, duty)

    def _duty(self, processes: list[int]) -> Callable[[], object] | None:
        if self._asking(processes):
            return self._flush
        return self._leader.start if self._leader is not None and self._leader.is_behind(processes) else None

    def _asking(self, processes: Iterable[int]) -> list[int]:
        mesh = self.mesh
        asking = [each for each in mesh.present(processes) if mesh.status[each].flush > self._flushes]
        return [] if mesh.place.replacement else asking

    def add(self, model: Model) -> None:
        """All ranks call this together, as they do with DDP's constructor."""
        if self.is_started:
            self._stop()
        if not self.mesh.place.replacement:
            model.align(self._setup)
        self._identity.update(layout(model.trainable.values()) + digest([*model.frozen.values(), *model.buffers()]))
        self.models = [*(each for each in self.models if each.module is not model.module), model]
        self._named = {each: name for kept in self.models for name, each in kept.trainable.items() if each.numel()}

    def _stop(self) -> None:
        """Ends the rounds of the present models, and lets go of those that the script no longer has."""
        mesh = self.mesh
        if mesh.place.replacement:
            raise SyncError("a replacement cannot follow the others to a further model")
        self.align_positions()
        for each in mesh.present(mesh.status):
            if each >= mesh.place.world:
                mesh.lose(each, "the script began to train another model")
        self.close()
        self._leader, self._named, self.is_started = None, {}, False
        modules = [weakref.ref(vars(each).pop("module")) for each in self.models]
        gc.collect()
        for model, module in zip(self.models, modules):
            model.module = module()
        alive = self._setup.gather(bytes(each.module is not None for each in self.models)).values()
        self.models = [each for index, each in enumerate(self.models) if all(part[index] for part in alive)]

    def align_positions(self) -> None:
        """For a line that all ranks reach, possibly after different numbers of steps."""
        if self.is_started and not self.mesh.place.replacement:
            self.mesh.update(position=max(map(int, self._setup.gather(b"%d" % self.position).values())))
            self._flush()

    def _start(self) -> None:
        mesh, place = self.mesh, self.mesh.place
        frozen = [(each, name) for model in self.models for name, each in model.frozen.items()]
        # Quantized weights cannot be sampled.
        self._frozen = [
            (each, name) for each, name in frozen if type(each) is Parameter and each.itemsize > 1 and each.numel()
        ]
        self._frozen_edits = Edits([each for each, _ in self._frozen])
        devices = {each: device for model in self.models for each, device in model.devices.items()}
        self._pieces = split(list(self._named), [devices[each] for each in self._named])
        mesh.update(ready=True)
        if not place.replacement:
            # The script may have loaded a checkpoint since it wrapped the model.
            align(self._setup, list(self._named))
            if mesh.lost and self.position == 0:
                raise SyncError(f"{place.name(min(mesh.lost))} ended before the first step")
        if place.is_leader:
            identity = self._identity.hexdigest()[:16]
            self._leader = Leader(mesh, self._summary, self._block, self._named, self._pieces, identity)
            if place.replacement:
                self._leader.join()
            self._summary.started(sum(each.numel() for each in self._named))
            tell_node("started")
        self.is_started = True

    def before_forward(self) -> None:
        check_capture()
        with self._lock:
            mesh = self.mesh
            mesh.check()
            if not self.is_started:
                self._start()
            if any(mesh.status[each].position <= self.position for each in self._asking(mesh.originals())):
                self._flush()
            if self._leader is not None:
                self._leader.before_forward()
            # Any flush that the provider's processes need happens in this wait, before they block in DDP.
            self._forwards.gather()
            self._follow_leader()
            # Lightning's forward pass runs inside the optimizer's step.
            self._share_learning_rates()
            self.is_dirty = True
            mesh.update(announce=False, position=self.position + 1)

    def _follow_leader(self, asked_at: float = math.inf, is_flush: bool = False) -> float:
        """Gives the provider's processes the leader's weights, if they have changed, and returns its `asked_at`."""
        leader, news = self._leader, None
        if leader is not None:
            rates = leader.learning_rates if self.mesh.place.replacement else []
            news = [leader.has_changed, leader.was_rejected, rates, asked_at]
            leader.has_changed = leader.was_rejected = False
        told = self._pauses.gather(json.dumps(news).encode())
        has_changed, was_rejected, self._learning_rates, asked_at = json.loads(told[min(told)])
        if has_changed and self.mesh.place.per_node > 1:
            self._broadcast_weights()
            # In training, DDP's forward pass broadcasts the buffers.
            if is_flush:
                align(self._pauses, self._all_buffers(), any_precision=True)
        for optimizer in self.steps if was_rejected else ():
            # The weights were reset, and the optimizer's moments would spoil them again.
            for value in (value for state in optimizer.state.values() for value in state.values()):
                if torch.is_tensor(value) and value.is_floating_point():
                    value.zero_()
        return asked_at

    def _broadcast_weights(self) -> None:
        """Uses the pieces' device and type. After `model.cpu()` on one rank, it would use Gloo and the others NCCL."""
        place, tensors = self.mesh.place, list(self._named)
        for piece in self._pieces:
            values = piece.read(tensors).to(piece.dtype)
            dist.broadcast(values, place.siblings(place.rank)[0], self.provider_group)
            if not place.is_leader:
                piece.write(tensors, values)

    def _all_buffers(self) -> list[torch.Tensor]:
        return [each for model in self.models for each in model.buffers()]

    def before_step(self, optimizer: torch.optim.Optimizer) -> None:
        check_capture()
        self.steps.setdefault(optimizer, 0)
        self._share_learning_rates()
        if self._leader is not None:
            self._leader.before_step(optimizer)

    def _share_learning_rates(self) -> None:
        groups = [group for each in self.steps for group in each.param_groups if group.get("lr") is not None]
        if self.mesh.place.replacement:
            # Its own schedule began late.
            for group, rate in zip(groups, self._learning_rates):
                group["lr"] = rate
        elif self._leader is not None:
            self._leader.learning_rates = [group["lr"] for group in groups]

    def after_step(self, optimizer: torch.optim.Optimizer) -> None:
        self.steps[optimizer] = self.steps.get(optimizer, 0) + 1
        self.is_dirty = self.is_started
        if self._leader is not None:
            self._leader.after_step(optimizer)

    def flush(self) -> None:
        with self._lock:
            while self.is_dirty and not self.mesh.place.replacement:
                self._flush(self.position)

    @torch.inference_mode(False)  # type: ignore[untyped-decorator]
    def _flush(self, asked_at: float = math.inf) -> None:
        self.mesh.update(flush=self._flushes + 1)
        asked_at = min(map(float, self._pauses.gather(str(asked_at).encode()).values()))
        if self._leader is not None:
            outcome = self._leader.flush(asked_at)
            asked_at = outcome.asked_at
            if outcome.senders:
                align(self._buffers, self._all_buffers(), any_precision=True)
                for name in list(self.changed_frozen().values())[:1]:
                    say_once(f"the script changes frozen weights, such as {name}. Each provider keeps its own values")
        # A slower rank asked, and has steps to make before it gets here.
        self.is_dirty = self._follow_leader(asked_at, is_flush=True) < self.position
        self._flushes += 1

    def finish(self, timeout_s: float) -> None:
        """The script has ended. Serves the others until theirs have too, and flushes."""
        deadline = time.monotonic() + timeout_s

        def duty(processes: list[int]) -> Callable[[], object] | None:
            if time.monotonic() > deadline:
                raise SyncError("this rank ended with an exception while others were still training")
            return self._duty(processes)

        mesh = self.mesh
        mesh.update(done=True)
        if self.is_started:
            running = lambda: [each for each, status in mesh.originals().items() if not status.done]
            wait(mesh, running, duty, patient=True)
            if not mesh.place.replacement:
                self._flush()

    def close(self) -> None:
        if self._leader is not None:
            self._leader.rounds.close()
