"""Makes a search fail where it would silently miss the job's files, because they are below another root here.

An audit hook would see the same calls, but slows down others, such as the `id` in `copy.deepcopy`.
"""

import functools
import os
import sys

from _swarm_hooks.finder import observe
from _swarm_hooks.listings import replace
from _swarm_root import ROOT, localized, placed

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

_FOLDERS = (f"{ROOT}/work/", f"{ROOT}/data/", f"{ROOT}/ray/output/")


def _check(folder: object) -> None:
    if not isinstance(folder, (str, bytes, os.PathLike)):
        return
    path = os.fsdecode(folder)
    own = placed(localized(path))
    # The host may have a /work or /data too, for example with its Python.
    if own != path and f"{own}/".startswith(_FOLDERS) and os.path.isdir(own) and os.listdir(own):
        # `glob` and `os.walk` would hide an OSError.
        raise RuntimeError(
            f"{path} is at {own} on this provider. Use a relative path, read $SWARM_DATA or $SWARM_OUTPUT "
            "in the process that uses it, or add `--isolation paths` to `swarm run`"
        )


def _scandir(path: "Any", scandir: "Any" = os.scandir) -> "Any":
    _check(path)
    return scandir(path)


def _checked(search: "Any") -> "Any":
    @functools.wraps(search)
    def method(self: object, *args: object, **options: object) -> "Any":
        _check(self)
        return search(self, *args, **options)

    return method


def _patch_pathlib(pathlib: "Any") -> None:
    """It does not scan a directory that is missing."""
    for name in ("glob", "rglob"):
        setattr(pathlib.Path, name, _checked(getattr(pathlib.Path, name)))


replace("scandir", _scandir)
if "pathlib" in sys.modules:
    _patch_pathlib(sys.modules["pathlib"])
else:
    observe("pathlib", _patch_pathlib)
