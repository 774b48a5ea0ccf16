"""Views a list of tensors as flat pieces of bounded size, so that no step needs a copy of the whole model."""

from __future__ import annotations

import itertools
from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import torch

from .codec import BLOCK

PIECE_VALUES = 1 << 20


class Span(NamedTuple):
    """A range of one tensor, and where it is in the piece."""

    tensor: int
    source: slice
    target: slice


def plain(tensor: torch.Tensor) -> torch.Tensor:
    """The tensor's real values. Autograd does not notice writes to them."""
    return torch.view_as_real(tensor.data) if tensor.is_complex() else tensor.data


def _copy(pairs: Iterable[tuple[torch.Tensor, torch.Tensor]]) -> None:
    """CUDA copies many dense tensors per launch. Older versions of torch assume that all targets have one type."""
    for _, batch in itertools.groupby(pairs, lambda pair: (pair[0].dtype, pair[1].dtype)):
        torch._foreach_copy_(*zip(*batch))


@dataclass
class Piece:
    """Keeps its type and device when the script converts or moves the tensors."""

    dtype: torch.dtype
    device: torch.device
    spans: list[Span] = field(default_factory=list)
    size: int = 0

    def read(self, tensors: Sequence[torch.Tensor]) -> torch.Tensor:
        values = torch.zeros(self.size, dtype=torch.promote_types(self.dtype, torch.float32), device=self.device)
        _copy((values[span.target], plain(tensors[span.tensor]).reshape(-1)[span.source]) for span in self.spans)
        return values

    def write(self, tensors: Sequence[torch.Tensor], values: torch.Tensor, skip: Container[int] = ()) -> None:
        pairs = []
        for span in self.spans:
            if span.tensor in skip:
                continue
            tensor = plain(tensors[span.tensor])
            if tensor.is_contiguous():
                pairs.append((tensor.view(-1)[span.source], values[span.target]))
            else:
                ordered = tensor.contiguous()
                ordered.view(-1)[span.source].copy_(values[span.target])
                tensor.copy_(ordered)
        _copy(pairs)


def split(tensors: Sequence[torch.Tensor], devices: Sequence[torch.device] = ()) -> list[Piece]:
    """Each tensor begins a new block, because a neighbor with larger values would round its own to zero."""
    pieces: list[Piece] = []
    filling: dict[tuple[torch.dtype, torch.device], Piece] = {}
    for index, tensor in enumerate(map(plain, tensors)):
        kind, start = (tensor.dtype, devices[index] if devices else tensor.device), 0
        while start < tensor.numel():
            if kind not in filling or filling[kind].size == PIECE_VALUES:
                filling[kind] = Piece(*kind)
                pieces.append(filling[kind])
            piece = filling[kind]
            count = min(tensor.numel() - start, PIECE_VALUES - piece.size)
            piece.spans.append(Span(index, slice(start, start + count), slice(piece.size, piece.size + count)))
            piece.size += count + -count % BLOCK
            start += count
    return pieces
