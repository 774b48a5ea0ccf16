"""Finds the mounts whose files are neither this member's results, its checkpoints nor part of a setup result."""

from __future__ import annotations

import re


def mount_points() -> frozenset[str]:
    """The job's volumes."""
    return frozenset(_unescaped(row[4]) for row in _mounts() if re.search(r"/[0-9a-f-]{36}/files$", row[3]))


def shared_points() -> frozenset[str]:
    """The directories that the members share."""
    return frozenset(_unescaped(row[4]) for row in _mounts() if row[-3] == "fuse.swarm-shared")


def all_mount_points() -> frozenset[str]:
    return frozenset(_unescaped(row[4]) for row in _mounts())


def _mounts() -> list[list[str]]:
    try:
        with open("/proc/self/mountinfo", errors="surrogateescape", newline="\n") as file:
            return [line.split(" ") for line in file]
    except OSError:
        return []


def _unescaped(place: str) -> str:
    return re.sub(r"\\(\d{3})", lambda code: chr(int(code[1], 8)), place)
