"""Saves the weights when rank 0, which writes a script's files, was lost."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import torch

from ..alignment import Model
from ..notices import note, tell_node

_SAVING_CALLS = {"save", "save_checkpoint", "save_file", "save_model", "save_pretrained", "save_state", "push_to_hub"}
# Python forgets the script's path before it runs exit handlers.
_SCRIPT = os.path.abspath(sys.argv[0] if sys.argv else "")
_PROJECT = os.getcwd()
# Where the Trainer or Lightning saves checkpoints.
directories: set[str] = set()


def write(models: Sequence[Model], changed: Iterable[torch.Tensor], stem: str) -> str:
    """Returns the names of the files."""
    names = []
    for number, model in enumerate(models, 1):
        names.append(f"{stem}.pt" if len(models) == 1 else f"{stem}-{number}.pt")
        frozen = set(model.frozen.values()) - set(changed)
        state = {
            name.replace("_orig_mod.", ""): value
            for name, value in model.module.state_dict(keep_vars=True).items()
            if torch.is_tensor(value) and value not in frozen
        }
        trainable = {name.replace("_orig_mod.", ""): each for name, each in model.trainable.items()}
        # The script has rebuilt the model, as by merging a LoRA adapter. Only the trained layout can be loaded again.
        state = state if trainable.keys() <= state.keys() else trainable
        path = os.path.join(os.environ.get("SWARM_OUTPUT", _PROJECT), names[-1])
        torch.save({name: each.detach().cpu() for name, each in state.items()}, f"{path}.tmp")
        os.replace(f"{path}.tmp", path)
    return ", ".join(names)


def save(models: Sequence[Model], changed: Iterable[torch.Tensor]) -> None:
    names = write(models, changed, "swarm-weights")
    note(f"rank 0 was lost, so Swarm saved the final weights as {names}: a state_dict without frozen weights")
    missing = [*(f"checkpoints in {each}" for each in sorted(directories)), *_saving_calls()]
    note(
        "what only rank 0 writes is not among the results" + (f", such as: {'; '.join(missing[:8])}" if missing else "")
    )
    tell_node("saved")


def _saving_calls() -> Iterator[str]:
    """The lines of the project that save something. Only rank 0 would have computed their file names."""
    loaded = {str(vars(each).get("__file__")) for each in list(sys.modules.values()) if hasattr(each, "__dict__")}
    own = sorted(
        each for each in loaded - {_SCRIPT} if each.startswith(_PROJECT + os.sep) and "site-packages" not in each
    )
    for file in [_SCRIPT, *own]:
        with suppress(OSError, SyntaxError, ValueError):
            for call in ast.walk(ast.parse(Path(file).read_bytes())):
                if isinstance(call, ast.Call) and ast.unparse(call.func).rpartition(".")[2] in _SAVING_CALLS:
                    yield f"{os.path.basename(file)}:{call.lineno} {ast.unparse(call)}"
