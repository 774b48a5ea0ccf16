"""Finds the job's volumes, whose files are neither results, checkpoints nor part of a setup result."""

from __future__ import annotations

import re


def mount_points() -> frozenset[str]:
    try:
        with open("/proc/self/mountinfo", errors="surrogateescape") as file:
            rows = [line.split(" ") for line in file]
    except OSError:
        return frozenset()
    places = (row[4] for row in rows if "idmapped" in row[5] and re.search(r"/[0-9a-f-]{36}/files$", row[3]))
    return frozenset(re.sub(r"\\(\d{3})", lambda code: chr(int(code[1], 8)), place) for place in places)
