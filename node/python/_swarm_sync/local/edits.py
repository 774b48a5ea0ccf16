"""Notices when the script itself changes weights, as by clamping them or by swapping in a moving average."""

from __future__ import annotations

from collections.abc import Sequence

import torch

from ..pieces import plain

_SAMPLES = 64


class Edits:
    def __init__(self, tensors: Sequence[torch.Tensor]) -> None:
        self._tensors = tensors
        random = torch.Generator()
        # Writes through `.data` do not raise a tensor's version, so some values are compared too.
        self._positions = [
            torch.randint(each.numel(), (_SAMPLES,), generator=random, device="cpu").to(each.device)
            for each in map(plain, tensors)
        ]
        self._seen, self._versions = self._sample(), [each._version for each in tensors]

    def _sample(self) -> torch.Tensor:
        pairs = zip(map(plain, self._tensors), self._positions)
        rows = [each.take(at.to(each.device)).to(self._positions[0].device, torch.float32) for each, at in pairs]
        return torch.stack(rows).nan_to_num_() if rows else torch.empty(0, _SAMPLES)

    def find(self) -> set[int]:
        """The indices of the tensors that have changed since `accept`."""
        now = self._sample()
        changed = (now != self._seen).any(1).nonzero().view(-1).tolist()
        # `model.half()` before saving is no edit.
        rounded = lambda index: self._seen[index].to(plain(self._tensors[index]).dtype).float()
        written = {index for index, each in enumerate(self._tensors) if each._version != self._versions[index]}
        return written | {index for index in changed if not now[index].equal(rounded(index))}

    def accept(self, skip: set[int]) -> None:
        now, kept = self._sample(), sorted(skip)
        now[kept] = self._seen[kept]
        self._seen = now
        self._versions = [self._versions[at] if at in skip else each._version for at, each in enumerate(self._tensors)]
