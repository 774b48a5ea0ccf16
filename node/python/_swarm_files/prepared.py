"""What a job's builds and setup script have written. These files are no results until the program changes them."""

from __future__ import annotations

import functools
import json
import os
import stat

from _swarm_root import ROOT, WORK

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Callable

# Every image shares this directory with the sandbox.
_LIST = f"{ROOT}/dev/shm/.swarm-prepared"
_IMAGE = "/image"


def record(changed: dict[str, tuple[int, ...]], deleted: list[str]) -> int:
    """Takes marks that begin with mode, size, mtime and ctime. Returns the number of files in the working directory."""
    marks = {**dict.fromkeys(deleted, ()), **changed}
    # Environments have many files, and are never results.
    environments = (os.path.realpath(f"{ROOT}/env") + "/", f"{ROOT}/ray/conda/")
    listed = {path: mark[:4] for path, mark in marks.items() if not path.startswith(environments)}
    earlier = _marks()
    with open(_LIST, "w") as file:
        json.dump({**earlier, **listed}, file)
    return sum(path.startswith(f"{WORK}/") and len(mark) > 1 and "/__pycache__/" not in path for path, mark in listed.items())


def mark_of(path: str) -> list[int] | None:
    """Empty if the script deleted the path, and None if it left it alone. Paths can be those inside the job's image."""
    marks = _marks()
    return marks.get(path, marks.get(_IMAGE + path))


def add_names(other_name: Callable[[str], str]) -> None:
    """Lets this process find each mark by another name of its file too."""
    marks = _marks()
    marks.update({other_name(path): mark for path, mark in marks.items()})


def is_unchanged(path: str, info: os.stat_result) -> bool:
    return mark_of(path) == list(mark(info))


def mark(info: os.stat_result) -> tuple[int, ...]:
    more = [] if stat.S_ISDIR(info.st_mode) else [info.st_size, info.st_mtime_ns, info.st_ctime_ns]
    return (info.st_mode, *more)


@functools.lru_cache(maxsize=None)  # noqa: UP033, since images may have Python 3.8
def _marks() -> dict[str, list[int]]:
    try:
        with open(os.open(_LIST, os.O_RDONLY | os.O_NONBLOCK)) as file:
            return dict(json.load(file))
    except (OSError, ValueError, TypeError):
        return {}
