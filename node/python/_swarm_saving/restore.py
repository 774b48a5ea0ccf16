"""Puts what earlier attempts of a job have saved back to its places."""

import contextlib
import os
import time

from _swarm_files import ray_results
from _swarm_root import placed
from _swarm_saving.groups import group_of, is_checkpoint, is_log
from swarm import storage


def restore(files, place_of):
    """Fetches the files. Returns the marks of those that are here now, and a sentence for each of the others."""
    marks, problems, broken = {}, [], set()
    for path, entry in files.items():
        target = place_of(path)
        try:
            os.makedirs(os.path.dirname(target), exist_ok=True)
            _place(entry, target)
            marks[path] = mark_of(os.lstat(target))
        except OSError as error:
            problems.append(f"{shown(path)}: {error}")
            broken.add(group_of(path))
    for path in files:
        # A program would take a part of a checkpoint for its newest one.
        if group_of(path) in broken and is_checkpoint(group_of(path)):
            _remove(place_of(path), path in marks)
            marks.pop(path, None)
    return marks, problems


def _remove(target, is_here):
    """Removes a file if it is here, and the folders that are empty then."""
    with contextlib.suppress(OSError):
        if is_here:
            os.remove(target)
        os.removedirs(os.path.dirname(target))


def _place(entry, target):
    # A suffix could make the name too long, or that of another saved file.
    partial = os.path.join(os.path.dirname(target), f".swarm-restore-{os.urandom(8).hex()}")
    try:
        if "link" in entry:
            os.symlink(placed(entry["link"]), partial)
        else:
            storage.download(entry["key"], partial)
            os.chmod(partial, entry["mode"])
            os.utime(partial, ns=(entry["mtime"], entry["mtime"]))
        os.replace(partial, target)
    except OSError:
        if os.path.lexists(partial):
            os.remove(partial)
        raise


def mark_of(info):
    """Tells a file from a changed one without reading it."""
    return (info.st_size, info.st_mtime_ns, info.st_mode, info.st_ctime_ns)


def shown(path):
    """A path as the program knows it: `out/model.pt` or `$SWARM_OUTPUT/model.pt`."""
    area, _, rest = path.partition("/")
    return {"output": f"$SWARM_OUTPUT/{rest}", ray_results.NAME: f"~/{path}", "repository": path}.get(area, rest)


def describe(files):
    """Says from where a program can go on: `out/checkpoint-40 and 3 more files, as of 14:03:12 UTC`."""
    newest = max((path for path in files if not is_log(path)), key=lambda path: files[path]["mtime"], default=None)
    if newest is None:
        return ""
    group = group_of(newest)
    together = [path for path in files if group_of(path) == group]
    # A folder of its own is named as a whole, and the working directory by its newest file.
    named = group if "/" in group else newest
    others = len(files) - (len(together) if named == group else 1)
    more = "" if others == 0 else f" and {others} more file{'' if others == 1 else 's'}"
    when = time.strftime("%H:%M:%S UTC", time.gmtime(files[newest]["mtime"] / 1e9))
    return f"{shown(named)}{more}, as of {when}"
