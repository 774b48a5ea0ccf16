"""Flushes at the last step of trainers that know it, and notes where they save checkpoints."""

from __future__ import annotations

from types import ModuleType
from typing import Any

from ..patching import before


def _ended(directories: list[Any]) -> None:
    # Transformers can be imported without torch.
    from . import hooks, rescue

    rescue.directories.update(str(each) for each in directories if each)
    hooks.flush()


def transformers(module: ModuleType) -> None:
    before(module.CallbackHandler, "on_train_end", lambda _, arguments, *__, **___: _ended([arguments.output_dir]))


def lightning(module: ModuleType) -> None:
    directories = lambda loop: [getattr(each, "dirpath", None) for each in loop.trainer.checkpoint_callbacks]
    before(module._FitLoop, "on_run_end", lambda loop: _ended(directories(loop)))
