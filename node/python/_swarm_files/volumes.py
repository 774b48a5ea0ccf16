"""Finds the mounts whose files are neither this member's results, its checkpoints nor part of a setup result."""

from __future__ import annotations

import re


def mount_points() -> frozenset[str]:
    """The job's volumes, and the shared directories that the lead holds."""
    rows = _mounts()
    volumes = (row[4] for row in rows if re.search(r"/[0-9a-f-]{36}/files$", row[3]))
    return frozenset(map(_unescaped, volumes)) | _shared(rows)


def shared_points() -> frozenset[str]:
    """The directories of `--shared`. Empty on the lead, where they are ordinary directories."""
    return _shared(_mounts())


def all_mount_points() -> frozenset[str]:
    return frozenset(_unescaped(row[4]) for row in _mounts())


def _shared(rows: list[list[str]]) -> frozenset[str]:
    places = [_unescaped(row[4]) for row in rows if row[-3] == "fuse.swarm-shared"]
    # Outside of an image, /work shows the files that the mount hides.
    return frozenset(places + [place[len("/image") :] for place in places if place.startswith("/image/work/")])


def _mounts() -> list[list[str]]:
    try:
        with open("/proc/self/mountinfo", errors="surrogateescape", newline="\n") as file:
            return [line.split(" ") for line in file]
    except OSError:
        return []


def _unescaped(place: str) -> str:
    return re.sub(r"\\(\d{3})", lambda code: chr(int(code[1], 8)), place)
