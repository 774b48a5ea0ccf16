"""Checkpoints in the job's storage. Tensors are keyed by parameter name, so any partition can resume from them.

An unsplit run writes one file. In a split, each stage writes a part, and rank 0 then commits the parts by listing them
in that file. A member that is lost in between leaves the previous checkpoint intact.
"""

from __future__ import annotations

import io
import os
import time
from dataclasses import dataclass, field
from typing import Any

import torch

import swarm

from .adapter import Adapter
from .group import Group, Tensors

CHECKPOINT = "fine-tuning/checkpoint"
PARTS = "fine-tuning/parts"
MIN_INTERVAL_S = 60
MAX_TIME_SHARE = 0.1  # A large adapter takes minutes to replicate over a slow link.


@dataclass
class Progress:
    done: int = 0
    tokens: int = 0
    metrics: list[dict[str, Any]] = field(default_factory=list)
    epochs_kept: dict[int, Tensors] = field(default_factory=dict)  # This stage's adapter after the last epochs, by step.


class Checkpoints:
    def __init__(self, group: Group, adapter: Adapter, optimizer: torch.optim.Optimizer) -> None:
        self._group, self._adapter, self._optimizer = group, adapter, optimizer
        self._saved_at, self._save_s = time.monotonic(), 0.0

    def is_due(self) -> bool:
        interval_s = os.environ.get("CHECKPOINT_SECONDS") or max(MIN_INTERVAL_S, self._save_s / MAX_TIME_SHARE)
        return time.monotonic() - self._saved_at > float(interval_s)

    def save(self, progress: Progress) -> None:
        """All members must call this after the same step."""
        start = time.monotonic()
        counters = {"done": progress.done, "tokens": progress.tokens, "metrics": progress.metrics}
        moments = _by_name(self._optimizer.state_dict(), self._adapter.weights)
        tensors = {"weights": self._adapter.snapshot(), "moments": moments, "epochs_kept": progress.epochs_kept}
        if self._group.is_split:
            self._save_parts(counters, tensors)
        else:
            _put(CHECKPOINT, {**counters, **tensors})
        self._saved_at = time.monotonic()
        self._save_s = self._saved_at - start

    def resume(self) -> Progress:
        """Restores the adapter and the optimizer, if all members can read the same checkpoint."""
        saved: dict[str, Any] = {"done": 0}
        parts = []
        try:
            saved = _get(CHECKPOINT)
            parts = self._read_parts(saved)
        except FileNotFoundError:
            pass
        steps, counts = self._group.exchange(saved["done"], len(parts))
        if not all(counts) or min(steps) != max(steps):
            if any(steps):
                self._group.log(f"a part of the checkpoint of step {max(steps):.0f} was lost: training starts again")
            return Progress()

        self._adapter.restore(self._own([part["weights"] for part in parts]))
        # Swarm 0.4.0 saved the optimizer's state by position.
        moments = self._own([part.get("moments") or _by_name(part["optimizer"], part["weights"]) for part in parts])
        state = {at: moments[name] for at, name in enumerate(self._adapter.weights) if name in moments}
        self._optimizer.load_state_dict({**self._optimizer.state_dict(), "state": state})
        kept = {step: self._own([part["epochs_kept"][step] for part in parts]) for step in parts[0]["epochs_kept"]}
        return Progress(saved["done"], saved["tokens"], saved["metrics"], kept)

    def _save_parts(self, counters: dict[str, Any], tensors: dict[str, Any]) -> None:
        group, folder = self._group, f"{PARTS}/{counters['done']}"
        parts = [(f"{folder}/{each.start}-{each.stop}", list(each)) for each in map(group.layers, range(group.size))]
        _put(parts[group.rank][0], tensors)
        group.barrier()
        if group.is_first:
            _put(CHECKPOINT, {**counters, "parts": parts})
            for entry in swarm.storage.ls(PARTS):
                if entry["name"] != folder:
                    swarm.storage.remove(entry["name"], deep=True)

    def _read_parts(self, saved: dict[str, Any]) -> list[dict[str, Any]]:
        if "parts" not in saved:
            return [saved]
        own = set(self._group.layers(self._group.rank))
        return [_get(path) for path, layers in saved["parts"] if not self._group.is_split or own & set(layers)]

    def _own(self, parts: list[dict[str, Any]]) -> dict[str, Any]:
        return {name: value for part in parts for name, value in part.items() if name in self._adapter.weights}


def _by_name(optimizer_state: dict[str, Any], weights: Tensors) -> dict[str, Any]:
    names = list(weights)
    return {names[at]: moments for at, moments in optimizer_state["state"].items()}


def _put(path: str, content: dict[str, Any]) -> None:
    file = io.BytesIO()
    torch.save(content, file)
    swarm.storage.put(path, file.getvalue())


def _get(path: str) -> dict[str, Any]:
    return torch.load(io.BytesIO(swarm.storage.get(path)), map_location="cpu", weights_only=True)
