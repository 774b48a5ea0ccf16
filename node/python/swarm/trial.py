"""Hyperparameters, reports and checkpoints for a trial of a study (`swarm tune study.yaml`).

    from swarm import trial

    p = trial.params(rate=0.1, width=16)          # defaults for use outside a study
    step, state = trial.load() or (0, None)       # resumes a trial whose provider was lost
    while step < trial.max_step(27):
        step += 1
        ...                                       # one step of training
        trial.report(step, loss=loss, state=lambda: pack(weights))

This module requires only the standard library. Outside Swarm, the program runs as usual, without reports or checkpoints.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from typing import Any

from swarm import _report

__all__ = ["TrialError", "is_rung", "load", "max_step", "number", "params", "report", "rungs", "save"]

_KEY = "swarm-trial/checkpoint"


class TrialError(RuntimeError):
    """Raised if a checkpoint cannot be saved or read. The message includes the reason."""


def _trial() -> Any:
    return json.loads(os.environ.get("SWARM_TRIAL", "{}"))


def params(**defaults: Any) -> dict[str, Any]:
    """Returns the trial's parameters by name, with defaults for those that the study does not set."""
    return {**defaults, **_trial().get("params", {})}


def number(default: int = 0) -> int:
    """Returns the trial's zero-based index in its study."""
    return _trial().get("number", default)


def max_step(default: int) -> int:
    """Returns the trial's final step: the `max` setting of the study's scheduler."""
    return _trial().get("maxStep", default)


def rungs() -> list[int]:
    """Lists the steps after which the study decides whether to stop the trial early. Empty if there is no scheduler."""
    return _trial().get("rungs", [])


def is_rung(step: int) -> bool:
    return step in rungs()


def report(step: int, state: bytes | Callable[[], bytes] | None = None, **metrics: Any) -> bool:
    """Reports the trial's progress to the study.

    `state` is the checkpoint as bytes, or a function that returns it. It is saved at the steps of `rungs()` only,
    before the report. Returns whether the node accepted the report.
    """
    urgent = is_rung(step)
    if urgent and state is not None:
        save(step, state() if callable(state) else state)
    return _report.send(step, metrics, urgent)


def save(step: int, state: bytes) -> None:
    """Saves `state` (bytes) as the trial's checkpoint, replacing the previous one. Does nothing outside Swarm."""
    if not os.environ.get("SWARM_API"):
        return
    # This imports `http.client`, which trials without checkpoints may never need.
    from swarm import storage

    header = json.dumps({"step": int(step)}).encode() + b"\n"
    try:
        storage.put(_KEY, header + bytes(state))
    except OSError as error:
        raise TrialError(f"the checkpoint of step {step} could not be saved: {error}") from error


def load() -> tuple[int, bytes] | None:
    """Returns the latest checkpoint as (step, bytes), or None. Blocks while it is downloaded from another node."""
    if not os.environ.get("SWARM_API"):
        return None
    from swarm import storage

    try:
        checkpoint = storage.get(_KEY)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise TrialError(f"the checkpoint could not be read: {error}") from error
    header, _, state = checkpoint.partition(b"\n")
    return json.loads(header)["step"], state
