"""Reads the datasets `training` and `validation`, and tokenizes their examples."""

from __future__ import annotations

import json
import os
import random
import sys
import time
from collections.abc import Iterator

import swarm

from .batches import Row, count_targets
from .encoder import Encoder
from .store import ExampleStore

PROGRESS_INTERVAL_S = 10


class Examples(ExampleStore):
    """The examples that fit into `max_tokens`, and the number of those that did not."""

    def __init__(self, name: str, max_tokens: int) -> None:
        super().__init__()
        self.name = name
        self._max_tokens = max_tokens
        self._truncated = 0
        self._dropped = 0
        self.longest = 0

    def add(self, rows: list[Row]) -> None:
        self.longest = max([self.longest, *(len(tokens) for tokens, _ in rows)])
        cut = [(tokens[: self._max_tokens], labels[: self._max_tokens]) for tokens, labels in rows]
        kept = [row for row in cut if count_targets([row])]
        if kept:
            self.append(kept)
            self._truncated += any(len(tokens) > self._max_tokens for tokens, _ in rows)
        else:
            self._dropped += 1

    def counts(self) -> dict[str, int]:
        return {"used": len(self), "truncated": self._truncated, "dropped": self._dropped}

    def report(self) -> None:
        """Exits if there is nothing to learn from."""
        if len(self) == 0:
            sys.exit(f"no {self.name} example has an answer within its first {self._max_tokens} tokens; raise --max-tokens")
        if self._truncated or self._dropped:
            counts = f"{self._truncated} truncated, {self._dropped} dropped"
            print(f"warning: {self.name} examples exceed {self._max_tokens} tokens: {counts}", flush=True)


def prepare(encoder: Encoder, max_tokens: int, held_out_share: float, seed: int, is_resumed: bool = False) -> tuple[Examples, Examples]:
    """Returns the examples for training and for validation, and shows the first."""
    training, validation = Examples("training", max_tokens), Examples("validation", max_tokens)
    held_out = _choose_held_out(held_out_share, seed)
    for index, rows in enumerate(_encoded("training", encoder)):
        (validation if index in held_out else training).add(rows)
    has_file = "validation" in swarm.data.names()
    if has_file:
        for rows in _encoded("validation", encoder):
            validation.add(rows)
    # A resumed run cannot change its limit.
    if "MAX_TOKENS" not in os.environ and not is_resumed:
        _refuse_long(max(training.longest, validation.longest), max_tokens)
    training.report()
    if has_file or held_out:
        validation.report()
    print(f"examples: {len(training)} for training, {len(validation)} for validation; the model learns what is in ⟦ ⟧:")
    print(encoder.show(training[0][-1]), flush=True)
    return training, validation


def _refuse_long(longest: int, max_tokens: int) -> None:
    if longest > max_tokens:
        sys.exit(
            f"the longest example has {longest} tokens, and only {max_tokens} would be used; "
            f"pass --max-tokens {longest} if the model's context is that long, or --max-tokens {max_tokens} to truncate "
            "(in a service, set the variable MAX_TOKENS)"
        )


def _choose_held_out(share: float, seed: int) -> set[int]:
    if share == 0:
        return set()
    total = sum(1 for _ in _lines("training"))
    if total < 2:
        sys.exit("one example cannot be split into training and validation; add examples, or omit --validation")
    count = min(total - 1, max(1, round(total * share)))
    return set(random.Random(f"{seed} validation").sample(range(total), count))


def _encoded(name: str, encoder: Encoder) -> Iterator[list[Row]]:
    reported_at = time.monotonic()
    for number, line in enumerate(_lines(name), 1):
        try:
            rows = encoder.encode(json.loads(line))
        except Exception as error:  # A template can raise anything.
            sys.exit(f"{name} example {number} does not fit the model's chat template: {error}")
        yield rows
        if time.monotonic() - reported_at > PROGRESS_INTERVAL_S:
            reported_at = time.monotonic()
            print(f"tokenized {number} {name} examples", flush=True)


def _lines(name: str) -> Iterator[str]:
    path = next(swarm.data.files(name))
    with open(path, "rb") as binary:
        encoding = json.detect_encoding(binary.read(4))
    with open(path, encoding=encoding) as file:
        # Files that were concatenated have several byte-order marks.
        yield from filter(None, (line.lstrip("\ufeff").strip() for line in file))
