"""What all programs share. They work slowly, and cannot finish, until the harness creates the file `go`."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import BinaryIO

COUNT = int(os.environ["NEMESIS_COUNT"])
STEP_S = float(os.environ["NEMESIS_STEP_S"])


def report(word: str, number: int) -> None:
    print(f"nemesis: {word} {number} at {time.time() * 1000:.0f}\n", end="", flush=True)


def is_released() -> bool:
    return os.path.exists("go")


def is_released_in_storage() -> bool:
    from swarm import storage

    return storage.exists("go")


def forward_release() -> None:
    """Only the lead gets the file, so Ray's workers look into the job's storage."""
    from swarm import storage

    def forward() -> None:
        pace(is_last=True)
        storage.put("go", b"go")

    threading.Thread(target=forward, daemon=True).start()


def pace(is_last: bool, released: Callable[[], bool] = is_released) -> bool:
    """Takes the time of one step, and returns whether the program may hurry."""
    while not released():
        time.sleep(STEP_S)
        if not is_last:
            return False
    return True


def steps(start: int, report_every: int = 1) -> Iterator[int]:
    report("from", start)
    for number in range(start, COUNT):
        hurries = pace(number == COUNT - 1)
        yield number
        if not hurries and number % report_every == 0:
            report("done", number + 1)


def load(path: Path) -> int:
    return int(path.read_text()) if path.exists() else 0


def save(path: Path, number: int) -> None:
    path.parent.mkdir(exist_ok=True)
    temporary = path.with_suffix(".tmp")
    temporary.write_text(f"{number}\n")
    temporary.replace(path)


def open_rows(path: Path, keep: int) -> BinaryIO:
    """Drops the rows after the checkpoint. Missing rows stay missing."""
    path.parent.mkdir(exist_ok=True)
    rows = path.read_bytes().splitlines(keepends=True) if path.exists() else []
    if len(rows) > keep:
        os.truncate(path, sum(map(len, rows[:keep])))
    return path.open("ab", buffering=0)


def drop_unsaved(path: Path, number: int | None) -> None:
    """Drops the last row if it is cut off, or has this ID, whose progress was not saved."""
    rows = path.read_bytes().splitlines(keepends=True) if path.exists() else []
    if rows and (not rows[-1].endswith(b"\n") or int(rows[-1]) == number):
        os.truncate(path, sum(map(len, rows[:-1])))


def missing_parts() -> list[int]:
    os.makedirs("out", exist_ok=True)
    missing = [number for number in range(COUNT) if not os.path.exists(f"out/{number}.txt")]
    report("from", COUNT - len(missing))
    return missing
