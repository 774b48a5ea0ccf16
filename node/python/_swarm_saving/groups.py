"""What the names of files suggest. This chooses the moment of a backup."""

from __future__ import annotations

import functools
import os
import re
from collections.abc import Collection

# Folders such as `checkpoint-20`, `last-ckpt` and `global_step40`, but not `checkpoints`, which holds several.
_CHECKPOINT = re.compile(
    r"(^|[-_.=])(checkpoint|ckpt)([-_.=]|\d|$)|^(global_?step|step|epoch|iter(ation)?)[-_=]?\d", re.IGNORECASE
)
_WEIGHTS = (".pt", ".pth", ".pth.tar", ".ckpt", ".safetensors", ".distcp", ".npz", ".keras", ".msgpack")
_STATE = re.compile(r"checkpoint|ckpt|state|\.(bin|pkl|h5)$", re.IGNORECASE)
_LOG = re.compile(r"/events\.out\.tfevents\.[^/]*$|\.(log|wandb)$|/(log\.txt|nohup\.out)$")
_LIST_OF_DONE = re.compile(r"(done|progress|processed|completed|finished)[^/]*$")
_NUMBER = re.compile(r"[0-9]+")
_TRAINER_FOLDER = re.compile(r"/checkpoint-\d+$")
_OF_TRAINER = {"training_args.bin", "optimizer.pt", "scheduler.pt"}
_TRAINER_STATE = "trainer_state.json"
_CACHED_FOLDERS = 1 << 16


def group_of(path: str) -> str:
    """The checkpoint directory that a file is part of, or else its own directory."""
    return _group_of_folder(path.rpartition("/")[0])


@functools.lru_cache(_CACHED_FOLDERS)
def _group_of_folder(folder: str) -> str:
    """A numbered checkpoint counts before a directory such as `ckpt` that holds it."""
    names = folder.split("/")
    found = ["/".join(names[:depth]) for depth, name in enumerate(names, 1) if _CHECKPOINT.search(name)]
    return next(filter(family_of, found), found[0] if found else folder)


@functools.lru_cache(_CACHED_FOLDERS)
def is_checkpoint(group: str) -> bool:
    return _CHECKPOINT.search(group.rpartition("/")[2]) is not None


def family_of(group: str) -> str | None:
    """Checkpoints that differ only by their numbers, such as all of `out/checkpoint-N`. None for other groups."""
    folder, _, name = group.rpartition("/")
    return f"{folder}/{without_numbers(name)}" if is_checkpoint(group) and _NUMBER.search(name) else None


def without_numbers(path: str) -> str:
    return _NUMBER.sub("#", path)


def shape_of(path: str) -> str:
    """What the outputs of one loop have in common, such as `work/out/*/*.png`."""
    area, *folders, name = path.split("/")
    top = [without_numbers(folders[0])] if folders else []
    return "/".join([area, *top, *"*" * len(folders[1:]), "*" + without_numbers(os.path.splitext(name)[1])])


def top_of(path: str) -> str:
    """The top-level directory of a file, such as `work/out`, or its area."""
    return "/".join(path.split("/")[:-1][:2])


def is_log(path: str) -> bool:
    return _LOG.search(path) is not None and _LIST_OF_DONE.search(path) is None


def is_weights(path: str) -> bool:
    """These formats are written in one go, and a part of them is worthless."""
    return path.endswith(_WEIGHTS)


def may_be_checkpoint(path: str) -> bool:
    is_named = is_weights(path) or is_checkpoint(group_of(path)) or _STATE.search(path.rpartition("/")[2]) is not None
    return is_named and not is_log(path)


def is_rng_state(path: str) -> bool:
    """The only file that ranks other than 0 add to a checkpoint of the Trainer."""
    return re.search(r"/checkpoint-\d+/rng_state_\d+\.pth$", path) is not None


def is_begun(group: str, names: Collection[str], has_all_ranks: bool) -> bool:
    """Whether this is a checkpoint of Hugging Face's Trainer without the file that comes last."""
    has_part = any(name in _OF_TRAINER or (has_all_ranks and is_rng_state(f"{group}/{name}")) for name in names)
    return has_part and _TRAINER_FOLDER.search(group) is not None and _TRAINER_STATE not in names
