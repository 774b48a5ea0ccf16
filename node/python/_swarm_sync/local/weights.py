"""The update rule. Every leader holds the same *shared* weights: the start plus all updates, added in rank order.

An update is the largest part of a provider's distance from the shared weights. The rest stays in its own weights.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import torch

from .. import codec
from ..pieces import plain, split

_SAMPLES = 64
# Updates up to this multiple of the largest weight are never dropped.
_PLAUSIBLE_FACTOR = 10


class Edits:
    """Notices when the script itself changes weights, as by clamping them or by swapping in a moving average."""

    def __init__(self, tensors: Sequence[torch.Tensor]) -> None:
        self._tensors = tensors
        random = torch.Generator()
        # Writes through `.data` leave no other trace than the values.
        self._positions = [
            torch.randint(each.numel(), (_SAMPLES,), generator=random, device="cpu").to(each.device)
            for each in map(plain, tensors)
        ]
        self._seen = self._sample()

    def _sample(self) -> torch.Tensor:
        device = self._positions[0].device
        pairs = zip(map(plain, self._tensors), self._positions)
        return torch.stack([each.take(at.to(each.device)).to(device, torch.float32) for each, at in pairs]).nan_to_num_()

    def find(self) -> set[int]:
        now = self._sample()
        changed = (now != self._seen).any(1).nonzero().view(-1).tolist()
        # `model.half()` before saving is no edit.
        rounded = lambda index: self._seen[index].to(plain(self._tensors[index]).dtype).float()
        return {index for index in changed if not now[index].equal(rounded(index))}

    def accept(self, skip: set[int]) -> None:
        now, kept = self._sample(), sorted(skip)
        now[kept] = self._seen[kept]
        self._seen = now


class Weights:
    """Takes 6 bytes of host memory per parameter.

    `measure` and `apply` run in the script's thread. In between, the round's thread turns each piece of `_delta` from
    the distance into the correction, and never touches the model.
    """

    def __init__(self, tensors: Sequence[torch.Tensor]) -> None:
        self._tensors = tensors
        self.pieces = split(tensors)
        self.shared = [piece.read(tensors).cpu() for piece in self.pieces]
        self._delta = [torch.zeros_like(each, dtype=torch.bfloat16) for each in self.shared]
        # Tensors whose correction has not been applied, because the script had edited them.
        self.deferred: set[int] = set()
        self._powers: Sequence[float] = ()

    def _base(self, index: int) -> torch.Tensor:
        """The shared weights as the model can hold them. In 16 bits, their rounding must not count as progress."""
        piece, shared = self.pieces[index], self.shared[index]
        return shared.to(piece.device, piece.dtype, copy=True).to(shared.dtype)

    def measure(self, powers: Sequence[float], edited: set[int]) -> None:
        """Begins a round. With N providers, a tensor's update is weighted by N to the minus its power."""
        self._powers = powers
        for index, piece in enumerate(self.pieces):
            distance = piece.read(self._tensors).sub_(self._base(index))
            for span in piece.spans:
                if span.tensor in self.deferred:
                    distance[span.target] = self._delta[index][span.target]
                elif span.tensor in edited:
                    distance[span.target] = 0
            self._delta[index].copy_(distance)
        self.deferred |= edited

    def encode(self, index: int, keep: int, providers: int) -> bytearray:
        piece = self.pieces[index]
        values = self._delta[index].to(piece.device, torch.float32)
        for span in piece.spans:
            values[span.target] *= 0 if span.tensor in self.deferred else providers ** -self._powers[span.tensor]
        return codec.to_bytes(codec.encode(values, keep))

    def merge(self, index: int, keep: int, providers: int, parts: Mapping[int, bytearray], own: int) -> dict[int, str]:
        """Adds the updates to the shared weights. Returns the senders of dropped ones, with the reason."""
        piece, before = self.pieces[index], self._base(index)
        updates = {sender: codec.from_bytes(part).to(piece.device) for sender, part in parts.items()}
        magnitudes = {sender: codec.magnitude(each, piece.size, keep) for sender, each in updates.items()}
        rejected = codec.rejections(magnitudes, _PLAUSIBLE_FACTOR * max(1.0, float(before.abs().max())))
        shared, sent = self.shared[index].to(piece.device), torch.zeros_like(before)
        for sender in sorted(updates.keys() - rejected):
            values = codec.decode(updates[sender], piece.size, keep)
            shared += values
            sent = values if sender == own else sent
        self.shared[index].copy_(shared)
        correction = self._base(index).sub_(before)
        for span in piece.spans:
            if span.tensor in self.deferred:
                correction[span.target] += self._delta[index][span.target].to(piece.device)
            else:
                correction[span.target] -= sent[span.target] * providers ** self._powers[span.tensor]
        self._delta[index].copy_(correction)
        return rejected

    def apply(self, edited: set[int], reset: bool) -> None:
        """Adds the correction, which keeps the steps made meanwhile. With `reset`, takes the shared weights instead."""
        for index, piece in enumerate(self.pieces):
            delta = self._delta[index]
            values = self._base(index) if reset else piece.read(self._tensors).add_(delta.to(piece.device))
            piece.write(self._tensors, values, edited)
            for span in piece.spans:
                if span.tensor not in edited:
                    delta[span.target] = 0
        self.deferred = set(edited)
