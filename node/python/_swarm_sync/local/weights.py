"""The update rule. Every leader holds the same *shared* weights: the start plus all updates, added in rank order.

An update is the largest part of a provider's distance from the shared weights. The rest stays in its own weights.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

import torch

from .. import codec
from ..pieces import Piece, Span
from .boost import Boost

# Updates up to this multiple of the largest weight are never dropped.
_PLAUSIBLE_FACTOR = 10


class Weights:
    """Takes 6.5 bytes of host memory per parameter.

    `measure` and `apply` run in the script's thread. In between, the round's thread turns each piece of `_delta` from
    the distance into the correction, and never touches the model. The threads use different CUDA streams, so all that
    they share is in host memory.
    """

    def __init__(self, tensors: Sequence[torch.Tensor], pieces: list[Piece]) -> None:
        self._tensors, self.pieces = tensors, pieces
        self.shared = [piece.read(tensors).cpu() for piece in self.pieces]
        self._delta = [torch.zeros_like(each, dtype=torch.bfloat16) for each in self.shared]
        # Tensors whose correction has not been applied, because the script had edited them.
        self.deferred: set[int] = set()
        self._boosted: set[int] = set()
        self._fixed_shares: Mapping[int, float] = {}
        self._boosts = [Boost(piece) for piece in self.pieces]

    def _base(self, index: int) -> torch.Tensor:
        """The shared weights as the model can hold them. In 16 bits, their rounding must not count as progress."""
        piece, shared = self.pieces[index], self.shared[index]
        return shared.to(piece.device, piece.dtype, copy=True).to(shared.dtype)

    def _shares(self, index: int, providers: int) -> Iterator[tuple[Span, float]]:
        for span, boost in zip(self.pieces[index].spans, self._boosts[index].factors):
            share = (min(boost, providers**0.5) if span.tensor in self._boosted else 1) / providers
            yield span, self._fixed_shares.get(span.tensor, share)

    def measure(self, boosted: set[int], fixed_shares: Mapping[int, float], edited: set[int]) -> None:
        """Begins a round. The updates of tensors that are not `boosted` are plainly averaged."""
        self._boosted, self._fixed_shares = boosted, fixed_shares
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
        for span, share in self._shares(index, providers):
            values[span.target] *= 0 if span.tensor in self.deferred else share
        return codec.to_bytes(codec.encode(values, keep))

    def merge(self, index: int, keep: int, providers: int, parts: Mapping[int, bytearray], own: int) -> dict[int, str]:
        """Adds the updates to the shared weights. Returns the senders of dropped ones, with the reason."""
        piece, before = self.pieces[index], self._base(index)
        updates = {sender: codec.from_bytes(part).to(piece.device) for sender, part in parts.items()}
        magnitudes = {sender: codec.magnitude(each, piece.size, keep) for sender, each in updates.items()}
        rejected = codec.rejections(magnitudes, _PLAUSIBLE_FACTOR * max(1.0, float(before.abs().max())))
        total, sent = torch.zeros_like(before), torch.zeros_like(before)
        squares = []
        for sender in sorted(updates.keys() - rejected):
            values = codec.decode(updates[sender], piece.size, keep)
            total += values
            squares.append(values.square())
            sent = values if sender == own else sent
        self.shared[index] += total.cpu()
        correction = self._base(index).sub_(before)
        for span, share in self._shares(index, providers):
            if span.tensor in self.deferred:
                correction[span.target] += self._delta[index][span.target].to(piece.device)
            else:
                correction[span.target] -= sent[span.target] / share
        self._delta[index].copy_(correction)
        self._boosts[index].observe(total, squares, providers)
        return rejected

    def restore(self, tensors: set[int]) -> None:
        others = set(range(len(self._tensors))) - tensors
        for index, piece in enumerate(self.pieces):
            piece.write(self._tensors, self._base(index), others)

    def cancel(self) -> None:
        """Ends a round without any update."""
        for index in range(len(self.pieces)):
            self._clear(index, self.deferred)

    def apply(self, edited: set[int], reset: bool) -> None:
        """Adds the correction, which keeps the steps made meanwhile. With `reset`, takes the shared weights instead."""
        for index, piece in enumerate(self.pieces):
            delta = self._delta[index]
            values = self._base(index) if reset else piece.read(self._tensors).add_(delta.to(piece.device))
            piece.write(self._tensors, values, edited)
            self._clear(index, edited)
        self.deferred = set(edited)

    def _clear(self, index: int, skip: set[int]) -> None:
        for span in self.pieces[index].spans:
            if span.tensor not in skip:
                self._delta[index][span.target] = 0
