"""Notices when the script itself changes weights, as by clamping them or by swapping in a moving average.

Writes through `.data` do not raise a tensor's version, so some values are compared too. Reading them makes the host wait
for the GPU, so a step only takes samples, and they are compared when a round needs the answer.
"""

from __future__ import annotations

import functools
import math
from collections.abc import Iterable, Sequence

import torch

from ..pieces import plain

_VALUES_PER_TENSOR = 64
# Each holds device memory.
_MAX_UNREAD_SAMPLES = 64


@functools.cache
def _stride(shape: tuple[int, ...]) -> int:
    """The distance between sampled values that spreads them best over rows, columns and further dimensions."""
    size = math.prod(shape)

    def spread(stride: int) -> int:
        blocks = [math.prod(shape[axis:]) for axis in range(len(shape))]
        return sum(len({at % each * _VALUES_PER_TENSOR // each for at in range(0, size, stride)}) for each in blocks)

    # A common divisor would hide regular patterns, such as every second column.
    coprime = lambda limit: next((each for each in range(limit, 1, -1) if math.gcd(each, size) == 1), 1)
    return max((coprime(size // (_VALUES_PER_TENSOR + more)) for more in range(16)), key=spread)


class _Positions:
    """The sampled values of a tensor. Selecting them launches no kernel while it keeps its memory format."""

    def __init__(self, tensor: torch.Tensor) -> None:
        self._axes = sorted(range(tensor.dim()), key=tensor.stride, reverse=True)
        self._is_permuted = not tensor.is_contiguous()
        stride = _stride(tuple(tensor.shape[axis] for axis in self._axes))
        # Not the first row, which scripts reset as padding. That would exclude a whole embedding from a flush.
        self._range = slice(stride // 2, tensor.numel(), stride)
        self.count = len(range(tensor.numel())[self._range])

    def select(self, tensor: torch.Tensor) -> torch.Tensor:
        return (tensor.permute(self._axes) if self._is_permuted else tensor).flatten()[self._range]


class _Sample:
    def __init__(self, tensors: Sequence[torch.Tensor], positions: list[_Positions], owners: torch.Tensor) -> None:
        """`owners` has the index of each value's tensor."""
        self._owners, self._versions = owners, [each._version for each in tensors]
        kinds: dict[object, dict[int, torch.Tensor]] = {}
        for index, tensor in enumerate(map(plain, tensors)):
            kinds.setdefault((tensor.device, tensor.dtype), {})[index] = positions[index].select(tensor)
        # CUDA's `cat` takes 64 strided views of one type per launch, whereas foreach operations would take one.
        # The CPU's autocast would refuse a 16-bit type other than its own.
        with torch.autocast("cpu", enabled=False):
            self._parts = [(list(views), torch.cat(list(views.values()))) for views in kinds.values()]

    def _mask(self, indices: Iterable[int]) -> torch.Tensor:
        chosen = self._owners.new_zeros(len(self._versions), dtype=torch.bool)
        return chosen.index_fill_(0, self._owners.new_tensor(list(indices)), True)[self._owners]

    @functools.cached_property
    def _values(self) -> torch.Tensor:
        values = torch.empty_like(self._owners, dtype=torch.float32)
        for indices, part in self._parts:
            values.masked_scatter_(self._mask(indices), part.cpu().float())
        return values.nan_to_num_()

    def changed_since(self, earlier: _Sample) -> set[int]:
        changed = {index for index, version in enumerate(self._versions) if version != earlier._versions[index]}
        differs = self._values != earlier._values
        for indices, part in self._parts if differs.any() else ():
            # `model.half()` before saving is no edit.
            is_rounded = self._values == earlier._values.to(part.dtype)
            changed.update(self._owners[self._mask(indices) & differs & ~is_rounded].tolist())
        return changed

    def revert(self, indices: set[int], earlier: _Sample) -> None:
        self._values = torch.where(self._mask(indices), earlier._values, self._values)
        for index in indices:
            self._versions[index] = earlier._versions[index]


class Edits:
    def __init__(self, tensors: Sequence[torch.Tensor]) -> None:
        positions = [_Positions(plain(each)) for each in tensors]
        counts = torch.tensor([each.count for each in positions], dtype=torch.int64, device="cpu")
        self._sample = functools.partial(_Sample, tensors, positions, torch.repeat_interleave(counts))
        self._accepted = self._sample()
        self._unread: list[tuple[_Sample, _Sample]] = []
        self._recorded: set[int] = set()

    def find(self) -> set[int]:
        """The indices of the tensors that have changed since `accept`. Waits for the GPU."""
        return self._sample().changed_since(self._accepted)

    def accept(self, skip: set[int]) -> None:
        now = self._sample()
        if skip:
            now.revert(skip, self._accepted)
        self._accepted = now

    def record(self, accept: bool) -> None:
        """Like `find`, but does not wait: `take_recorded` has the answer."""
        if len(self._unread) >= _MAX_UNREAD_SAMPLES:
            self._recorded = self.take_recorded()
        now = self._sample()
        self._unread.append((now, self._accepted))
        if accept:
            self._accepted = now

    def take_recorded(self) -> set[int]:
        unread, recorded, self._unread, self._recorded = self._unread, self._recorded, [], set()
        return recorded.union(*(now.changed_since(earlier) for now, earlier in unread))
