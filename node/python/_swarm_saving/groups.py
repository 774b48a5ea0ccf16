"""Which files belong together. Those of one checkpoint are worth something only as a whole."""

import os
import re

# Folders such as `checkpoint-20`, `last-ckpt` and `global_step40`, but not `checkpoints`, which holds several.
_CHECKPOINT = re.compile(
    r"(^|[-_.=])(checkpoint|ckpt)([-_.=]|\d|$)|^(global_?step|step|epoch|iter(ation)?)[-_=]?\d", re.IGNORECASE
)
# Programs keep these open for as long as they run.
_LOG = re.compile(r"^events\.out\.tfevents\.|\.(log|jsonl|wandb)$")
_TRAINER_FOLDER = re.compile(r"^checkpoint-\d+$")
_OF_TRAINER = {"training_args.bin", "optimizer.pt", "scheduler.pt"}
_TRAINER_STATE = "trainer_state.json"


def group_of(path):
    """The group of a file: the checkpoint that it is part of, or else its folder. A log is a group of its own."""
    *folders, name = path.split("/")
    if _LOG.search(name):
        return path
    for depth, folder in enumerate(folders, 1):
        if _CHECKPOINT.search(folder):
            return "/".join(folders[:depth])
    return "/".join(folders)


def is_checkpoint(group):
    return _CHECKPOINT.search(group.rpartition("/")[2]) is not None


def is_log(path):
    return _LOG.search(os.path.basename(path)) is not None


def is_rng_state(path: str) -> bool:
    """The only file that ranks other than 0 add to a checkpoint of the Trainer."""
    return re.search(r"/checkpoint-\d+/rng_state_\d+\.pth$", path) is not None


def is_begun(group, paths):
    """Whether this is a checkpoint of Hugging Face's Trainer without the file that comes last."""
    names = {path.rpartition("/")[2] for path in paths}
    return (
        _TRAINER_FOLDER.match(os.path.basename(group)) is not None
        and bool(names & _OF_TRAINER)
        and _TRAINER_STATE not in names
    )


def family_of(group):
    """Groups that differ only by their numbers, such as all of `out/checkpoint-N`. None for a folder without one."""
    folder, _, name = group.rpartition("/")
    return f"{folder}/{re.sub(r'[0-9]+', '#', name)}" if is_checkpoint(group) and re.search(r"[0-9]", name) else None
