"""Sends activations and their gradients to a neighbouring stage."""

from __future__ import annotations

import math
from collections import deque
from typing import Any

import torch
import torch.distributed as dist

# Activations have a few huge values, so one scale for a whole tensor would round the rest to zero.
BLOCK = 64
SCALE_BYTES = 2


def quantize(values: torch.Tensor) -> torch.Tensor:
    """Returns bytes: a bfloat16 scale for each block, and then an int8 for each value."""
    blocks = torch.nn.functional.pad(values.float().flatten(), (0, -values.numel() % BLOCK)).view(-1, BLOCK)
    # Square roots keep more precision beside an outlier. With SmolLM2, they cut the error of the loss by over half.
    blocks = blocks.abs().sqrt().copysign(blocks)
    scales = (blocks.abs().amax(1, keepdim=True) / 127).clamp_min(1e-30).bfloat16()
    rounded = (blocks / scales).round().clamp(-127, 127).to(torch.int8)
    return torch.cat([scales.flatten().view(torch.uint8), rounded.flatten().view(torch.uint8)])


def dequantize(data: torch.Tensor, shape: tuple[int, ...]) -> torch.Tensor:
    start = len(data) // (BLOCK + SCALE_BYTES) * SCALE_BYTES
    scales, rounded = data[:start].view(torch.bfloat16), data[start:].view(torch.int8)
    roots = rounded.view(-1, BLOCK).float() * scales.float()[:, None]
    return (roots * roots.abs()).flatten()[: math.prod(shape)].view(shape)


class Link:
    def __init__(self, peer: int, bits: int, device: torch.device, dtype: torch.dtype) -> None:
        self._peer, self._device, self._dtype = peer, device, dtype
        self._is_quantized = bits == 8
        self._wire_dtype = {8: torch.uint8, 16: torch.bfloat16, 32: torch.float32}[bits]
        self._receives: deque[tuple[Any, torch.Tensor, tuple[int, ...]]] = deque()
        self._sends: list[Any] = []

    def expect(self, shape: tuple[int, ...]) -> None:
        """Gloo sends only once the receive is posted. Posting it early lets transfers overlap with compute."""
        size = math.ceil(math.prod(shape) / BLOCK) * (BLOCK + SCALE_BYTES) if self._is_quantized else shape
        data = torch.empty(size, dtype=self._wire_dtype)
        self._receives.append((dist.irecv(data, self._peer), data, shape))

    def receive(self) -> torch.Tensor:
        transfer, data, shape = self._receives.popleft()
        transfer.wait()
        data = data.to(self._device)
        return (dequantize(data, shape) if self._is_quantized else data).to(self._dtype)

    def send(self, values: torch.Tensor) -> None:
        data = quantize(values.detach()) if self._is_quantized else values.detach().to(self._wire_dtype)
        self._sends.append(dist.isend(data.contiguous().cpu(), self._peer))

    def flush(self) -> None:
        while self._sends:
            self._sends.pop().wait()
