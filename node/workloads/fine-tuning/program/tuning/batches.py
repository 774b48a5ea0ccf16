"""Rows of tokens, and their micro-batches."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import torch

IGNORED = -100  # The label of prompts and padding.
MICRO_BATCH_ROWS = 4

Row = tuple[list[int], list[int]]  # Tokens and their labels.


class MicroBatch(NamedTuple):
    tokens: torch.Tensor
    mask: torch.Tensor
    targets: torch.Tensor  # The label of each position's next token.


def count_targets(rows: list[Row]) -> int:
    return sum(label != IGNORED for _, labels in rows for label in labels[1:])


def micro_batches(rows: list[Row], max_tokens: int) -> Iterator[MicroBatch]:
    """Groups rows of similar length, which need little padding."""
    group: list[Row] = []
    for row in sorted(rows, key=lambda row: len(row[0])):
        if len(group) == MICRO_BATCH_ROWS or group and (len(group) + 1) * len(row[0]) > max_tokens:
            yield _padded(group)
            group = []
        group.append(row)
    yield _padded(group)


def _padded(rows: list[Row]) -> MicroBatch:
    longest = max(len(tokens) for tokens, _ in rows)
    pad = lambda values, filler: torch.tensor([each + [filler] * (longest - len(each)) for each in values])
    return MicroBatch(
        tokens=pad([tokens for tokens, _ in rows], 0),
        mask=pad([[1] * len(tokens) for tokens, _ in rows], 0),
        targets=pad([labels[1:] for _, labels in rows], IGNORED),
    )
