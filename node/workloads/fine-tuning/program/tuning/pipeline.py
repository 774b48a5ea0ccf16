"""Runs batches through the stages. Every member has the examples, so only activations and gradients are sent."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from itertools import islice

import torch
from torch.utils.checkpoint import checkpoint

from .batches import IGNORED, MicroBatch, Row, count_targets, micro_batches
from .group import Group
from .link import Link
from .stage import Stage

SPLIT_MICRO_BATCH_TOKENS = 512  # Small micro-batches let the stages work at the same time.
LOSS_CHUNK_TOKENS = 256
VALIDATION_ROWS = 32  # Bounds the receive buffers.


class Pipeline:
    def __init__(self, group: Group, stage: Stage, activation_bits: int, max_tokens: int) -> None:
        self._group, self._stage, self._max_tokens = group, stage, max_tokens
        self._micro_batch_tokens = min(max_tokens, SPLIT_MICRO_BATCH_TOKENS) if group.is_split else max_tokens
        self._previous = None if group.is_first else Link(group.rank - 1, activation_bits, stage.device, stage.dtype)
        self._next = None if group.is_last else Link(group.rank + 1, activation_bits, stage.device, stage.dtype)

    def train(self, rows: list[Row]) -> float:
        """Accumulates the gradients with a 1F1B schedule. Returns the mean loss on the last stage, and 0 on the others."""
        batches, targets = self._begin(rows, self._previous, self._next), count_targets(rows)
        # Each later stage computes one micro-batch while it receives another.
        depth = 1 + 2 * (self._group.size - 1 - self._group.rank)
        in_flight: deque[tuple[torch.Tensor | None, torch.Tensor]] = deque()
        loss = 0.0
        for at, batch in enumerate(batches):
            received, output = self._forward(batch, targets)
            in_flight.append((received, output))
            loss += output.item() if self._group.is_last else 0
            # Counting the next micro-batch, a stage holds no more tokens than an unsplit run. Placement relies on that.
            while in_flight and (
                len(in_flight) == depth
                or at == len(batches) - 1
                or sum(each.tokens.numel() for each in batches[at + 1 - len(in_flight) : at + 2]) > self._max_tokens
            ):
                self._backward(*in_flight.popleft())
        self._flush()
        return loss

    def evaluate(self, rows: Iterable[Row]) -> float:
        """Returns the mean loss on every stage."""
        loss, targets = 0.0, 0
        remaining = iter(rows)
        self._stage.model.eval()
        with torch.no_grad():
            while chunk := list(islice(remaining, VALIDATION_ROWS)):
                targets += count_targets(chunk)
                for batch in self._begin(chunk, self._previous):
                    _, output = self._forward(batch, 1)
                    loss += output.item() if self._group.is_last else 0
                self._flush()
        self._stage.model.train()
        return self._group.exchange(loss / targets)[0][-1]

    def _begin(self, rows: list[Row], *sources: Link | None) -> list[MicroBatch]:
        batches = list(micro_batches(rows, self._micro_batch_tokens))
        for link in filter(None, sources):
            for batch in batches:
                link.expect((*batch.tokens.shape, self._stage.config.hidden_size))
        return batches

    def _forward(self, batch: MicroBatch, targets: int) -> tuple[torch.Tensor | None, torch.Tensor]:
        received = self._previous.receive().requires_grad_() if self._previous else None
        output = self._stage.forward(batch, received)
        if self._next is None:
            return received, _summed_loss(output, batch.targets.to(output.device)) / targets
        self._next.send(output)
        return received, output

    def _backward(self, received: torch.Tensor | None, output: torch.Tensor) -> None:
        output.backward(self._next.receive() if self._next else None)
        if self._previous and received is not None:
            self._previous.send(received.grad)

    def _flush(self) -> None:
        for link in filter(None, (self._previous, self._next)):
            link.flush()


def _summed_loss(logits: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
    """Works in chunks, because all logits in 32 bits and their gradients take gigabytes."""
    chunks = zip(logits.flatten(0, 1).split(LOSS_CHUNK_TOKENS), targets.flatten().split(LOSS_CHUNK_TOKENS))
    return sum(checkpoint(_cross_entropy, *chunk, use_reentrant=False) for chunk in chunks)


def _cross_entropy(logits: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
    return torch.nn.functional.cross_entropy(logits.float(), targets, ignore_index=IGNORED, reduction="sum")
