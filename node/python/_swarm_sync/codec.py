"""Quantizes values to 4 bits, in blocks. It uses only torch operations, so it runs on the device of its input.

An update is one bfloat16 scale per block, then one byte per kept value for its position (only if sparse), then the values.
"""

from __future__ import annotations

import math
import statistics
from collections.abc import Mapping

import torch

BLOCK = 256
# How many values of a block are kept.
DENSE, SPARSE = BLOCK, 32
_LEVELS = 7
# An update is absurd if it exceeds the median of all senders by this factor.
_ABSURD_FACTOR = 1000


def _sections(size: int, keep: int) -> list[int]:
    blocks = size // BLOCK
    return [2 * blocks, 0 if keep == DENSE else keep * blocks, keep // 2 * blocks]


def encode(values: torch.Tensor, keep: int) -> torch.Tensor:
    """Keeps the `keep` largest values of each block. NaN and infinity show in the block's scale."""
    rows, positions = values.float().view(-1, BLOCK), []
    scale = (rows.abs().amax(1, keepdim=True) / _LEVELS).bfloat16()
    if keep != DENSE:
        index = rows.abs().topk(keep, sorted=False).indices
        rows, positions = rows.gather(1, index), [index.to(torch.uint8).view(-1)]
    pairs = (rows / scale.float()).nan_to_num_(0).round_().clamp_(-_LEVELS, _LEVELS).add_(8).to(torch.uint8).view(-1, 2)
    return torch.cat([scale.view(torch.uint8).view(-1), *positions, pairs[:, 0] << 4 | pairs[:, 1]])


def decode(update: torch.Tensor, size: int, keep: int) -> torch.Tensor:
    scale, positions, pairs = update.split(_sections(size, keep))
    rows = torch.stack([pairs >> 4, pairs & 15], 1).view(-1, keep).float().sub_(8)
    rows *= scale.view(torch.bfloat16).float()[:, None]
    if keep != DENSE:
        rows = rows.new_zeros(len(rows), BLOCK).scatter_(1, positions.view(-1, keep).long(), rows)
    return rows.view(-1)


def magnitude(update: torch.Tensor, size: int, keep: int) -> float:
    """The largest absolute value of an update. Infinity if it has NaN or the wrong length."""
    sections = _sections(size, keep)
    if len(update) != sum(sections):
        return math.inf
    largest = float(update[: sections[0]].view(torch.bfloat16).abs().max()) * _LEVELS
    return math.inf if math.isnan(largest) else largest


def rejections(magnitudes: Mapping[int, float], plausible: float) -> dict[int, str]:
    """The senders whose updates must be dropped, with the reason. Values up to `plausible` always pass."""
    finite = [each for each in magnitudes.values() if each < math.inf]
    limit = max(plausible, _ABSURD_FACTOR * statistics.median_low(finite or [0]))
    return {
        sender: "it has NaN or infinite values" if each == math.inf else "its values are absurdly large"
        for sender, each in magnitudes.items()
        if each > limit
    }


def to_bytes(tensor: torch.Tensor) -> bytearray:
    data = bytearray(tensor.numel() * tensor.element_size())
    from_bytes(data, tensor.dtype).view(tensor.shape).copy_(tensor.detach())
    return data


def from_bytes(data: bytearray, dtype: torch.dtype = torch.uint8) -> torch.Tensor:
    return torch.frombuffer(data, dtype=dtype) if data else torch.empty(0, dtype=dtype, device="cpu")
