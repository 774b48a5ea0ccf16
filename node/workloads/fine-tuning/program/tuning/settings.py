"""Identifies the data and settings of a run, so that a checkpoint continues only the run that wrote it."""

from __future__ import annotations

import hashlib
import json
import re
import sys
from datetime import datetime
from pathlib import Path
from typing import Any

import swarm

from .examples import Row

# `swarm finetune --resume` pins both. An unsplit run sends no activations, and the commit is unknown if the hub is down.
UNCHECKED = ("activation_bits", "commit")
DATE_CALL = re.compile(r"""strftime_now\(\s*(['"])(.*?)\1\s*\)""")


def pin_date(tokenizer: Any, date: datetime) -> None:
    """Some chat templates insert today's date, which would change the examples of a run that continues tomorrow."""
    if isinstance(tokenizer.chat_template, str):
        tokenizer.chat_template = DATE_CALL.sub(lambda call: call[1] + date.strftime(call[2]) + call[1], tokenizer.chat_template)


def file_digest(dataset: str) -> str:
    return hashlib.sha256(Path(next(swarm.data.files(dataset))).read_bytes()).hexdigest()


def rows_digest(rows: list[Row]) -> str:
    digest = hashlib.sha256()
    for row in rows:
        digest.update(json.dumps(row).encode())
    return digest.hexdigest()


def refuse_changes(before: dict[str, Any], now: dict[str, Any]) -> None:
    changed = [name for name in before if name not in UNCHECKED and before[name] != now.get(name)]
    if changed:
        sys.exit(f"cannot resume, because these have changed: {', '.join(changed)}; restore them, or omit --resume")
