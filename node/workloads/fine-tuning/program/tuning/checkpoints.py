"""Checkpoints in the job's storage. Tensors are keyed by parameter name, so any partition can resume from them.

An unsplit run writes one file. In a split, each stage writes a part, and rank 0 then commits the parts by listing them
in that file. A member that is lost in between leaves the previous checkpoint intact.

Until the job has a checkpoint of its own, it uses the dataset `resume`: the checkpoint that a stopped job returned.
"""

from __future__ import annotations

import io
import os
import tempfile
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import torch

import swarm

from .adapter import Adapter, whole_config
from .group import Group, Tensors
from .output import Output
from .stop import Stop

CHECKPOINT = "fine-tuning/checkpoint"
PARTS = "fine-tuning/parts"
RESUMED = "resume"
SIGNAL_SPREAD_S = 10  # How much later another member may be stopped.
POLL_S = 0.1
MIN_INTERVAL_S = 60
MAX_TIME_SHARE = 0.1  # A large adapter takes minutes to replicate over a slow link.


@dataclass
class Progress:
    done: int = 0
    tokens: int = 0
    metrics: list[dict[str, Any]] = field(default_factory=list)
    epochs_kept: dict[int, Tensors] = field(default_factory=dict)  # This stage's adapter after the last epochs, by step.


class Checkpoints:
    def __init__(
        self, group: Group, adapter: Adapter, optimizer: torch.optim.Optimizer, run: dict[str, Any] | None = None
    ) -> None:
        self._run = run
        self._group, self._adapter, self._optimizer = group, adapter, optimizer
        self._saved_at, self._save_s = time.monotonic(), 0.0

    def is_due(self) -> bool:
        interval_s = os.environ.get("CHECKPOINT_SECONDS") or max(MIN_INTERVAL_S, self._save_s / MAX_TIME_SHARE)
        return time.monotonic() - self._saved_at > float(interval_s)

    def save(self, progress: Progress, stop: Stop | None = None) -> None:
        """All members must call this after the same step. With `stop`, rank 0 also writes the adapter to the output."""
        start = time.monotonic()
        counters, tensors = self._state(progress)
        if self._group.is_split:
            self._save_parts(counters, tensors)
        else:
            _put(CHECKPOINT, {**counters, **tensors})
        if stop is not None and self._group.is_first:
            # The requester's backup of the output is the result if no provider takes over.
            with suppress(Exception):  # Training goes on without it, for example on a full disk.
                whole = _joined(_latest(), _mapped) if self._group.is_split else {**counters, **tensors}
                with stop.postponed():
                    Output().try_backup(whole)
        self._saved_at = time.monotonic()
        self._save_s = self._saved_at - start

    def save_at_stop(self, progress: Progress, output: Output) -> None:
        """Saves for the next attempt and for the user. It uses no collective, since a step may be in progress."""
        if progress.done == 0:
            return
        group = self._group
        counters, tensors = self._state(progress)
        if not group.is_split:
            output.write_unfinished({**counters, **tensors})
            _put(CHECKPOINT, {**counters, **tensors})
            return
        # The new parts may not arrive: a member can be lost, or its link too slow for the grace period.
        if group.is_first and return_latest(output) == progress.done:
            return
        start = time.monotonic()
        parts = self._parts(progress.done)
        _put(parts[group.rank][0], tensors)
        if not group.is_first:
            return
        deadline = time.monotonic() + SIGNAL_SPREAD_S + 2 * max(self._save_s, time.monotonic() - start)
        while not all(swarm.storage.exists(path) for path, _ in parts):
            if time.monotonic() > deadline:
                group.log(f"not all members saved step {progress.done} in time")
                return
            time.sleep(POLL_S)
        output.write_unfinished(_joined({**counters, "parts": parts}))
        _put(CHECKPOINT, {**counters, "parts": parts})

    def resume(self) -> Progress:
        """Restores the adapter and the optimizer, if all members can read the same checkpoint."""
        saved: dict[str, Any] = {"done": 0}
        parts = []
        try:
            saved = _latest()
            parts = self._read_parts(saved)
        except FileNotFoundError:
            pass
        steps, counts = self._group.exchange(saved["done"], len(parts))
        if not all(counts) or min(steps) != max(steps):
            if any(steps):
                self._group.log(f"a part of the checkpoint of step {max(steps):.0f} was lost: training starts again")
            saved = resumed()
            if not saved:
                return Progress()
            parts = [saved]

        self._adapter.restore(self._own([part["weights"] for part in parts]))
        # Swarm 0.4.0 saved the optimizer's state by position.
        moments = self._own([part.get("moments") or _by_name(part["optimizer"], part["weights"]) for part in parts])
        state = {at: moments[name] for at, name in enumerate(self._adapter.weights) if name in moments}
        self._optimizer.load_state_dict({**self._optimizer.state_dict(), "state": state})
        kept = {step: self._own([part["epochs_kept"][step] for part in parts]) for step in parts[0]["epochs_kept"]}
        return Progress(saved["done"], saved["tokens"], saved["metrics"], kept)

    def _state(self, progress: Progress) -> tuple[dict[str, Any], dict[str, Any]]:
        counters = {
            "done": progress.done,
            "tokens": progress.tokens,
            "metrics": progress.metrics,
            "run": self._run,
            "adapter_config": self._adapter.config(),
        }
        # While the final output is written, the model holds the weights of earlier epochs.
        weights = progress.epochs_kept.get(progress.done) or self._adapter.snapshot()
        moments = _by_name(self._optimizer.state_dict(), self._adapter.weights)
        return counters, {"weights": weights, "moments": moments, "epochs_kept": progress.epochs_kept}

    def _parts(self, step: int) -> list[tuple[str, list[int]]]:
        """The path and the layers of each member's part."""
        stages = map(self._group.layers, range(self._group.size))
        return [(f"{PARTS}/{step}/{layers.start}-{layers.stop}", list(layers)) for layers in stages]

    def _save_parts(self, counters: dict[str, Any], tensors: dict[str, Any]) -> None:
        group, folder = self._group, f"{PARTS}/{counters['done']}"
        parts = self._parts(counters["done"])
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


def resumed() -> dict[str, Any]:
    """The checkpoint of the job that this one continues. Empty if there is none."""
    if RESUMED not in swarm.data.names():
        return {}
    return torch.load(next(swarm.data.files(RESUMED)), map_location="cpu", weights_only=True, mmap=True)


def earlier_run() -> dict[str, Any]:
    """The description of the run in the latest checkpoint. Empty if there is none."""
    return _latest().get("run") or {}


def return_latest(output: Output) -> int:
    """Writes the latest complete checkpoint to the output. Returns its step, or 0."""
    try:
        saved = _joined(_latest())
    except FileNotFoundError:
        return 0
    if saved["done"]:
        output.write_unfinished(saved)
    return saved["done"]


def _latest() -> dict[str, Any]:
    try:
        return _get(CHECKPOINT)
    except FileNotFoundError:
        return resumed() or {"done": 0, "parts": []}


def _joined(saved: dict[str, Any], read: Callable[[str], dict[str, Any]] | None = None) -> dict[str, Any]:
    """Turns the checkpoint of a split into that of an unsplit run."""
    if not saved.get("parts"):
        return saved
    whole = {**saved, "weights": {}, "moments": {}, "epochs_kept": {}}
    for path, _ in whole.pop("parts"):
        part = (read or _get)(path)
        whole["weights"].update(part["weights"])
        whole["moments"].update(part["moments"])
        for step, weights in part["epochs_kept"].items():
            whole["epochs_kept"].setdefault(step, {}).update(weights)
    return {**whole, "adapter_config": whole_config(saved["adapter_config"], whole["weights"])}


def _by_name(optimizer_state: dict[str, Any], weights: Tensors) -> dict[str, Any]:
    names = list(weights)
    return {names[at]: moments for at, moments in optimizer_state["state"].items()}


def _put(path: str, content: dict[str, Any]) -> None:
    file = io.BytesIO()
    torch.save(content, file)
    swarm.storage.put(path, file.getvalue())


def _get(path: str) -> dict[str, Any]:
    return torch.load(io.BytesIO(swarm.storage.get(path)), map_location="cpu", weights_only=True)


def _mapped(path: str) -> dict[str, Any]:
    """Leaves the tensors on disk, since a member's memory is sized for its own stage. They outlive the file's name."""
    with tempfile.NamedTemporaryFile(prefix=".part-", dir=Path(os.environ["SWARM_OUTPUT"]).parent) as file:
        swarm.storage.download(path, file.name)
        return torch.load(file.name, map_location="cpu", weights_only=True, mmap=True)
