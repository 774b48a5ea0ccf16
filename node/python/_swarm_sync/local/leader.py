"""What the first process of a provider does in the script's thread: it starts rounds, and applies their results."""

from __future__ import annotations

import math
import os
import re
from collections import Counter

import torch

from ..notices import SyncError, refuse, say_once
from ..pieces import Piece
from .channel import Wait
from .edits import Edits
from .mesh import Mesh
from .rounds import Header, Outcome, Rounds
from .streams import Streams
from .summary import Summary
from .weights import Weights

# These divide by the gradient's noise, which DDP's larger batch lowers by √N. Updates of others are averaged.
_ADAPTIVE = re.compile("adam|rmsprop|adafactor|adagrad", re.IGNORECASE)
# These keep their own copy of the weights, and would undo the other providers' updates.
_UNSUPPORTED = re.compile("schedulefree|lookahead|madgrad|lbfgs|ranger", re.IGNORECASE)
_MAX_EDITS_WITHOUT_STEP = 3
# An edit, such as a loaded checkpoint, can be far larger than any update. Each repeat leaves 1/14 of its rounding error.
_REPEATS_AFTER_EDIT = 5


def round_steps() -> tuple[int, int]:
    """The fewest and the most steps of a round."""
    text = os.environ.get("SWARM_SYNC_STEPS", "4..20")
    match = re.fullmatch(r"([1-9]\d*)(?:\.\.(\d+))?", text)
    if match is None or int(match[1]) > int(match[2] or match[1]):
        raise SyncError(f"SWARM_SYNC_STEPS is {text!r}. Use a number such as 5, or a range such as 4..20")
    return int(match[1]), int(match[2] or match[1])


class Leader:
    def __init__(
        self, mesh: Mesh, summary: Summary, wait: Wait, named: dict[torch.Tensor, str], pieces: list[Piece], name: str
    ) -> None:
        self._mesh, self._summary, self._wait = mesh, summary, wait
        tensors, self._names = list(named), list(named.values())
        self._index = {id(each): index for index, each in enumerate(tensors)}
        self._weights, self._edits = Weights(tensors, pieces), Edits(tensors)
        self._streams = Streams(each.device for each in pieces)
        self.rounds = Rounds(mesh, self._weights, self._streams, name)
        self._fewest, self._most = round_steps()
        self._adaptive: set[int] = set()
        # The script's own edits are the same on all providers, so they must be averaged, whatever the optimizer.
        self._averaged: set[int] = set()
        self._steps: Counter[int] = Counter()
        self._edits_without_step = 0
        self._is_dirty = self._has_stepped = self._has_optimizer = False
        # Reading a tensor waits for the GPU, so only the header of a round does.
        self.learning_rates: list[float | torch.Tensor] = []
        # What the provider's other processes have not been told yet.
        self.has_changed = self.was_rejected = False

    def before_step(self, optimizer: torch.optim.Optimizer) -> None:
        kind = type(optimizer).__name__
        if _UNSUPPORTED.search(kind):
            refuse(f"the optimizer {kind}, which keeps its own copy of the weights", "Use --sync compressed")
        own = {self._index.get(id(each), -1) for group in optimizer.param_groups for each in group["params"]}
        self._adaptive = self._adaptive | own if _ADAPTIVE.search(kind) else self._adaptive - own
        self._edits.record(accept=False)

    def after_step(self, optimizer: torch.optim.Optimizer) -> None:
        self._steps[id(optimizer)] += 1
        self._is_dirty = self._has_stepped = self._has_optimizer = True
        self._edits.accept(set())

    def before_forward(self) -> None:
        """The script trains on these weights, so its edits are meant to stay."""
        self._edits.record(accept=True)
        if not self._has_optimizer:
            edited = self._edits.take_recorded()
            self._averaged |= edited
            self._edits_without_step += len(edited) > len(self._names) / 2
            if self._edits_without_step >= _MAX_EDITS_WITHOUT_STEP:
                refuse("weights that are updated without a torch.optim optimizer", "Use --sync compressed")
        # Within a step, the script may still restore weights that it has saved, as SAM does.
        if self._has_stepped:
            self._has_stepped = False
            self._between_steps()

    def _between_steps(self) -> None:
        self._streams.limit_queued_steps()
        steps, rounds = max(self._steps.values(), default=0), self.rounds
        if steps >= self._most:
            if rounds.is_running and self._fewest < self._most:
                self._summary.count_stall(self._most)
            self._wait(rounds.awaited)
        # With a fixed number of steps, the result must not depend on when the round ends.
        if rounds.is_running or steps < self._fewest == self._most:
            return
        self._finish()
        if self.is_behind(list(self._mesh.originals())) if self._mesh.place.replacement else steps >= self._fewest:
            self._summary.count_round(steps)
            self.start()

    def is_behind(self, processes: list[int]) -> bool:
        """Whether the provider of one of these processes has begun a round that waits for this one."""
        mesh = self._mesh
        leaders = mesh.present(mesh.place.siblings(each)[0] for each in processes)
        return not self.rounds.is_running and any(mesh.status[each].round > self.rounds.number for each in leaders)

    def start(self, paused: bool = False, repeats: bool = False, asked_at: float = math.inf) -> None:
        self._finish()
        self._averaged |= self._edits.take_recorded()
        place, edited = self._mesh.place, self._edits.find()
        if place.replacement and self._averaged:
            # Its script is at another step than the others', so its edits are not theirs.
            self._weights.restore(self._averaged)
            self._edits.accept(edited)
            self._averaged, self.has_changed = set(), True
        shares = {each: 1 / len(self._mesh.present(place.leaders)) for each in self._averaged}
        self._weights.measure(self._adaptive, shares, edited)
        self._steps.clear()
        self.rounds.start(Header(paused, repeats, self._is_dirty, asked_at, self.learning_rates))

    def flush(self, asked_at: float) -> Outcome:
        """Runs rounds until all providers are paused in the same one."""
        self._wait(self.rounds.awaited)
        self._averaged |= self._edits.take_recorded()
        outcome, repeats = None, _REPEATS_AFTER_EDIT if self._averaged - self._edits.find() else 0
        while outcome is None or not outcome.is_flush:
            self.start(True, repeats > 0, asked_at)
            repeats -= 1
            self._wait(self.rounds.awaited)
            outcome = self._finish()
        if self._weights.deferred and self._is_dirty:
            names = [self._names[index] for index in sorted(self._weights.deferred)]
            listed = names[0] + (f" and {len(names) - 1} more" if names[1:] else "")
            say_once(f"the script changed {listed} after the optimizer's step, so each provider keeps its own values")
        if outcome.senders:
            self._is_dirty = False
            self._averaged &= self._weights.deferred
        return outcome

    def join(self) -> None:
        """For a replacement: follows the others' rounds until it has all shared weights."""
        mesh = self._mesh
        self._wait(lambda: [] if self.rounds.take_admission() else [mesh.place.id])
        while not self.rounds.has_weights:
            self.start()
            self._wait(self.rounds.awaited)
        self._finish(reset=True)

    def _finish(self, reset: bool = False) -> Outcome | None:
        """Applies the result of the last round, and corrections that were deferred."""
        outcome, self.rounds.outcome = self.rounds.outcome, None
        place = self._mesh.place
        if outcome is not None:
            if not outcome.senders:
                return outcome
            self._summary.count_updates(outcome.senders, outcome.rejected)
            self.was_rejected |= place.id in outcome.rejected
            reset |= place.id in outcome.rejected or (outcome.is_flush and not place.replacement)
            if place.replacement:
                self.learning_rates = outcome.learning_rates
        edited = self._edits.find() if outcome or self._weights.deferred else set()
        if outcome or self._weights.deferred - edited:
            self._weights.apply(edited, reset)
            self._edits.accept(edited)
            self.has_changed = True
        return outcome
