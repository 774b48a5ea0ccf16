"""Replaces DDP's initial broadcast, which sends the whole model. Ranks compare digests, and send only what differs."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence
from typing import Protocol

import torch

from .codec import to_bytes
from .notices import SyncError, refuse
from .pieces import PIECE_VALUES

_DIGEST_BYTES = 16


class Ranks(Protocol):
    def gather(self, data: bytes) -> dict[int, bytes]:
        """Returns each rank's data, which has the same length on all."""

    def broadcast(self, tensor: torch.Tensor, source: int) -> bool:
        """Returns False if the source was lost."""


def digest(tensors: Iterable[torch.Tensor]) -> bytes:
    sha = hashlib.sha256()
    for tensor in tensors:
        for part in tensor.data.to_dense().reshape(-1).split(PIECE_VALUES):
            sha.update(to_bytes(part))
    return sha.digest()[:_DIGEST_BYTES]


def layout(tensors: Iterable[torch.Tensor]) -> bytes:
    text = repr([(tuple(each.shape), each.dtype) for each in tensors])
    return hashlib.sha256(text.encode()).digest()[:_DIGEST_BYTES]


def _differing(ranks: Ranks, digests: Sequence[bytes]) -> list[int]:
    parts = ranks.gather(b"".join(digests)).values() if digests else ()
    at = lambda index: slice(index * _DIGEST_BYTES, (index + 1) * _DIGEST_BYTES)
    return [index for index in range(len(digests)) if len({part[at(index)] for part in parts}) > 1]


def align(ranks: Ranks, tensors: Sequence[torch.Tensor], any_precision: bool = False) -> None:
    """Gives all ranks the values of the lowest one that has no NaN.

    With `any_precision`, one rank alone may have called `model.half()`, as to save it.
    """
    if not tensors:
        return
    if _differing(ranks, [layout(tensors)]):
        if any_precision:
            return _align_widened(ranks, tensors)
        raise SyncError("the ranks have different models: their parameters or buffers differ in number, shape or type")
    differing = [tensors[index].data for index in _differing(ranks, [digest([each]) for each in tensors])]
    while differing:
        has_nan = ranks.gather(bytes([any(each.isnan().any() for each in differing)]))
        source = min(sorted(has_nan), key=has_nan.__getitem__)
        if all(_broadcast(ranks, batch, source) for batch in _batches(differing)):
            return


def _align_widened(ranks: Ranks, tensors: Sequence[torch.Tensor]) -> None:
    widened = [each.data.cpu().double() if each.is_floating_point() else each.data for each in tensors]
    align(ranks, widened)
    for tensor, values in zip(tensors, widened):
        tensor.data.copy_(values)


def _batches(tensors: Sequence[torch.Tensor]) -> Iterable[list[torch.Tensor]]:
    """Small tensors are sent together, since each broadcast costs a round trip."""
    batch: list[torch.Tensor] = []
    for tensor in sorted(tensors, key=lambda each: str(each.dtype)):
        if batch and (tensor.dtype != batch[0].dtype or sum(map(torch.numel, [*batch, tensor])) > PIECE_VALUES):
            yield batch
            batch = []
        batch.append(tensor)
    yield batch


def _broadcast(ranks: Ranks, batch: list[torch.Tensor], source: int) -> bool:
    flat = torch.cat([each.reshape(-1).cpu() for each in batch]) if len(batch) > 1 else batch[0].contiguous().view(-1)
    if not all(ranks.broadcast(part, source) for part in flat.split(PIECE_VALUES)):
        return False
    for tensor, values in zip(batch, flat.split([each.numel() for each in batch])):
        tensor.copy_(values.view(tensor.shape))
    return True


class Model:
    """The tensors of a module that DDP would keep equal."""

    def __init__(self, ddp: torch.nn.Module) -> None:
        self.module = ddp.module
        self._ignored = set(ddp.parameters_to_ignore)
        self._has_buffers = ddp.broadcast_buffers
        named = [(name, each) for name, each in self.module.named_parameters() if name not in self._ignored]
        self.trainable = {name: each for name, each in named if each.requires_grad}
        self.frozen = {name: each for name, each in named if not each.requires_grad}
        # One rank alone may move the model later, as to save it from the CPU.
        self.devices = {each: each.device for each in self.trainable.values()}

    def buffers(self) -> list[torch.Tensor]:
        return [each for name, each in self.module.named_buffers() if self._has_buffers and name not in self._ignored]

    def align(self, ranks: Ranks) -> None:
        names = list(self.frozen)
        if _differing(ranks, [layout(self.frozen.values())]):
            raise SyncError("the ranks have different models: their frozen parameters differ in number, shape or type")
        for index in _differing(ranks, [digest([each]) for each in self.frozen.values()]):
            refuse(
                f"frozen weights that differ between ranks, such as {names[index]}",
                "They are never sent, so load them on every rank, or build the model with the same seed",
            )
        align(ranks, [*self.trainable.values(), *self.buffers()])
