"""Finds results that a program wrote below another sandbox's root.

It may have got such a path from another member or from a checkpoint, and created the folders. Not every sandbox forbids that.
"""

from __future__ import annotations

import contextlib
import os
import re

from _swarm_files import changes
from _swarm_root import ANY_ROOT, ROOT

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

_PARENTS = ("/var/tmp", "/tmp")


def folders() -> Iterator[str]:
    # Outside of a sandbox, all such folders belong to others.
    if not __file__.startswith(f"{ROOT}/swarm/"):
        return
    for parent in _parents():
        with contextlib.suppress(OSError):
            for root in filter(_is_stray, [f"{parent}/{name}" for name in os.listdir(parent)]):
                yield from filter(os.path.isdir, (f"{root}/ray/output", f"{root}/work"))


def written(folder: str, **handlers: Any) -> Iterator[tuple[str, os.stat_result]]:
    # The host's temporary folder may have files of earlier jobs.
    since = os.lstat(f"{ROOT}/swarm").st_ctime_ns if ROOT else 0
    found = changes.changed(folder, "", "", onerror=handlers["onerror"])
    return ((path, info) for path, info in found if info.st_ctime_ns >= since)


def _parents() -> list[str]:
    """Each directory once: /var/tmp can be a link to /tmp, or a second mount of it."""
    parents = sorted(set(map(os.path.realpath, filter(os.path.isdir, _PARENTS))))
    return parents[:1] if len(parents) == 2 and os.path.samefile(*parents) else parents


def _is_stray(root: str) -> bool:
    try:
        is_own = bool(re.fullmatch(ANY_ROOT, root)) and os.lstat(root).st_uid == os.getuid()
        # A real root has more.
        return is_own and set(os.listdir(root)) <= {"ray", "work", "tmp"}
    except OSError:
        return False
