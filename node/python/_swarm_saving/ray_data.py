"""Warns about restored files of Ray Data, which names them anew in each run and appends by default."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable

from _swarm_saving.restore import shown

# The ID of a write, and the number of its task.
_FILE_NAME = re.compile(r"_[0-9a-f]{32}_\d{6}[^/]*$")


def append_warnings(restored: Iterable[str]) -> list[str]:
    paths = [path for path in restored if _FILE_NAME.search(path)]
    if not paths:
        return []
    return [
        f"{os.path.dirname(shown(min(paths))) or '.'}/ has Ray Data files of an earlier attempt. If the program writes them "
        'again, it gets their rows twice: pass mode="overwrite" to its write call'
    ]
