"""Identifies the data and settings of a run, so that a checkpoint continues only the run that wrote it."""

from __future__ import annotations

import hashlib
import sys
from typing import Any

import swarm

# `swarm finetune --resume` pins both. An unsplit run sends no activations, and the commit is unknown if the hub is down.
UNCHECKED = ("activation_bits", "commit")
CHUNK_BYTES = 1 << 20


def file_digest(dataset: str) -> str:
    digest = hashlib.sha256()
    with open(next(swarm.data.files(dataset)), "rb") as file:
        while chunk := file.read(CHUNK_BYTES):
            digest.update(chunk)
    return digest.hexdigest()


def refuse_changes(before: dict[str, Any], now: dict[str, Any]) -> None:
    changed = [name for name in before if name not in UNCHECKED and before[name] != now.get(name)]
    if changed:
        sys.exit(f"cannot resume, because these have changed: {', '.join(changed)}; restore them, or omit --resume")
