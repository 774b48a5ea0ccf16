"""`--sync compressed`: a DDP communication hook that sends gradients in 4 bits, with error feedback."""

from __future__ import annotations

import functools
import math
import weakref
from collections.abc import Callable
from typing import Any

import torch
import torch.distributed as dist

from . import codec
from .alignment import Model
from .notices import note, say, tell_node, usage
from .patching import before
from .pieces import plain, split
from .place import Place
from .refusals import check_capture

# Gradients up to this multiple of the largest one so far are never dropped.
_PLAUSIBLE_GROWTH = 1000
_note_once = functools.cache(note)
# The script's GradScaler, once it has scaled a loss.
_scaler: Any = None


def install() -> Callable[[Callable[..., torch.nn.Module]], None]:
    before(torch.amp.GradScaler, "scale", _remember_scaler)
    return _build


def _remember_scaler(scaler: Any, *_: object, **__: object) -> None:
    global _scaler
    _scaler = scaler if scaler.is_enabled() else None


def _build(initialize: Callable[..., torch.nn.Module]) -> None:
    place = Place.find(dist.get_rank(), dist.get_world_size())
    ddp = initialize()
    model = Model(ddp)
    model.align(_World(ddp.device))
    dist._register_comm_hook(ddp.reducer, _Hook(place, weakref.proxy(ddp)), _Hook.reduce)
    if place.rank == 0:
        count = sum(each.numel() for each in model.trainable.values())
        say(f"--sync compressed: every step exchanges the gradients of {count:,} parameters in 4 bits")
    if place.is_leader:
        tell_node("started")


class _World:
    def __init__(self, device: torch.device) -> None:
        self._device = device

    def gather(self, data: bytes) -> dict[int, bytes]:
        own = codec.from_bytes(bytearray(data)).to(self._device)
        parts = [torch.empty_like(own) for _ in range(dist.get_world_size())]
        dist.all_gather(parts, own)
        return {rank: bytes(codec.to_bytes(part)) for rank, part in enumerate(parts)}

    def broadcast(self, tensor: torch.Tensor, source: int) -> bool:
        moved = tensor.to(self._device)
        dist.broadcast(moved.view(torch.uint8), source)
        tensor.copy_(moved)
        return True


class _Bucket:
    """A leader's exchange of one DDP bucket, and the rounding errors that it carries into the next step."""

    def __init__(self, bucket: dist.GradBucket, place: Place, leaders: dist.ProcessGroup) -> None:
        self.parameters = [id(each) for each in bucket.parameters()]
        self._place, self._leaders = place, leaders
        self._pieces = split(_gradients(bucket))
        self._errors = [torch.zeros(each.size, dtype=torch.bfloat16, device=each.device) for each in self._pieces]
        self._largest = 1.0

    def send(self, gradients: list[torch.Tensor]) -> Callable[[], None]:
        """Starts the exchange. The returned function waits for it, and replaces the gradients by their mean."""
        # Errors and limits are unscaled, because AMP's loss scale changes between steps.
        scale = 1.0 if _scaler is None else _scaler.get_scale()
        encoded = []
        for piece, error in zip(self._pieces, self._errors):
            values = piece.read(gradients).div_(scale).add_(error)
            encoded.append(codec.encode(values, codec.DENSE))
            error.copy_(values.sub_(codec.decode(encoded[-1], piece.size, codec.DENSE)))
        own, lengths = torch.cat(encoded), [len(each) for each in encoded]
        received = {rank: torch.empty_like(own) for rank in self._place.leaders}
        work = dist.all_gather(list(received.values()), own, self._leaders, async_op=True)
        usage.sent_bytes += len(own) * (len(received) - 1)

        def finish() -> None:
            work.wait()
            updates = self._accepted({rank: each.split(lengths) for rank, each in received.items()})
            for index, piece in enumerate(self._pieces):
                total = torch.zeros(piece.size, dtype=torch.float32, device=piece.device)
                for update in updates:
                    total += codec.decode(update[index], piece.size, codec.DENSE)
                piece.write(gradients, total.mul_(scale / len(updates) if updates else math.nan))

        return finish

    def _accepted(self, updates: dict[int, list[torch.Tensor]]) -> list[list[torch.Tensor]]:
        """All leaders decide from the same bytes. Without any update the gradients are NaN, as with plain DDP."""
        magnitudes = {
            rank: max(codec.magnitude(part, piece.size, codec.DENSE) for part, piece in zip(update, self._pieces))
            for rank, update in updates.items()
        }
        rejected = codec.rejections(magnitudes, _PLAUSIBLE_GROWTH * self._largest)
        if self._place.rank in rejected:
            for error in self._errors:
                error.zero_()
        # An overflow must reach every GradScaler, so that all skip the step. At a scale of 1 it is no overflow.
        if _scaler is not None and math.inf in magnitudes.values() and _scaler.get_scale() > 1:
            return []
        for rank, reason in rejected.items() if self._place.rank == 0 else ():
            _note_once(f"dropped a gradient from rank {rank}: {reason}. Further ones are dropped without a message")
        self._largest = max([self._largest, *(each for rank, each in magnitudes.items() if rank not in rejected)])
        return [update for rank, update in updates.items() if rank not in rejected]


class _Hook:
    def __init__(self, place: Place, ddp: torch.nn.Module) -> None:
        self._place, self._ddp = place, ddp
        self._provider = dist.new_subgroups_by_enumeration([place.siblings(each) for each in place.leaders])[0]
        self._leaders = dist.new_group(place.leaders) if place.per_node > 1 else dist.group.WORLD
        self._buckets: dict[int, _Bucket] = {}
        self._pending: list[tuple[Callable[[], None], torch.Tensor, torch.futures.Future]] = []

    def reduce(self, bucket: dist.GradBucket) -> torch.futures.Future:
        """Buckets are sent during the backward pass, and decoded after the last one, in the same order on all ranks."""
        check_capture()
        place, buffer, future = self._place, bucket.buffer(), torch.futures.Future()
        if buffer.is_sparse:
            dist.all_reduce(buffer.div_(place.world))
            future.set_result(buffer)
        else:
            if place.per_node > 1:
                dist.all_reduce(buffer.div_(place.per_node), group=self._provider)
            self._pending.append((self._send(bucket) if place.is_leader else lambda: None, buffer, future))
        # In the first step of a static graph, no bucket is marked as the last.
        while (bucket.is_last() or self._ddp.static_graph) and self._pending:
            finish, buffer, result = self._pending.pop(0)
            finish()
            if place.per_node > 1:
                dist.broadcast(buffer, place.siblings(place.rank)[0], self._provider)
            result.set_result(buffer)
        return future

    def _send(self, bucket: dist.GradBucket) -> Callable[[], None]:
        # DDP rebuilds its buckets after the first step.
        state = self._buckets.get(bucket.index())
        if state is None or state.parameters != [id(each) for each in bucket.parameters()]:
            state = self._buckets[bucket.index()] = _Bucket(bucket, self._place, self._leaders)
        return state.send(_gradients(bucket))


def _gradients(bucket: dist.GradBucket) -> list[torch.Tensor]:
    """`bucket.gradients()` fails for complex parameters."""
    return list(plain(bucket.buffer()).view(-1).split([plain(each).numel() for each in bucket.parameters()]))
