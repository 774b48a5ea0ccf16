"""Decides what fits into the storage for saved files."""

from _swarm_saving.groups import family_of, group_of, is_checkpoint
from _swarm_saving.restore import shown

# The storage takes 20,000 objects, of all members together.
_MOST_FILES = 8_000


def fit(group, new, saved, max_bytes):
    """Returns which new files of a group fit, the older checkpoints that have to go for them, and what there is to tell.

    Of a checkpoint, all files fit or none. The newest of the other checkpoints always stays.
    """
    if len(saved) + len(new) > _MOST_FILES:
        return {}, [], [f"{_name(group, new)} is not saved for another attempt: the limit is {_MOST_FILES} files"]
    older = _older_checkpoints(group, new, saved)
    used = sum(entry["size"] for entry in saved.values())
    free = max_bytes - used + sum(older.values())
    fitting, size, problems = {}, 0, []
    for path, mark in sorted(new.items(), key=lambda item: item[1][0]):
        if size + mark[0] <= free:
            fitting[path] = mark
            size += mark[0]
        else:
            problems.append(
                f"{shown(path)} is not saved for another attempt: it has {_gb(mark[0])}, and of the {_gb(max_bytes)} for "
                f"saved files {_gb(free - size)} are free"
            )
    if problems and is_checkpoint(group):
        return {}, [], problems
    gone = []
    for other, other_bytes in older.items():
        if used + size > max_bytes:
            gone.append(other)
            used -= other_bytes
    return fitting, gone, problems


def _older_checkpoints(group, new, saved):
    """The sizes of all other numbered checkpoints but the newest, the oldest first. None is given up for an older one."""
    times, sizes = {}, {}
    for path, entry in saved.items():
        other = group_of(path)
        if family_of(other) is not None and other != group:
            times[other] = max(times.get(other, 0), entry["mtime"])
            sizes[other] = sizes.get(other, 0) + entry["size"]
    written = max((mark[1] for mark in new.values()), default=0)
    return {other: sizes[other] for other in sorted(times, key=times.get)[:-1] if times[other] < written}


def _name(group, files):
    """The working directory itself has no name, so one of its files stands for it."""
    return shown(group) if "/" in group else shown(min(files))


def _gb(size):
    return f"{size / 1e9:.1f} GB"
