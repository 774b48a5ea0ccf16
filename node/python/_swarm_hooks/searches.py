"""Makes a search fail where it would silently miss the job's files, because they are below another root here."""

import os
import sys

from _swarm_root import ROOT, localized, placed

_FOLDERS = (f"{ROOT}/work/", f"{ROOT}/data/", f"{ROOT}/ray/output/")


def _check(event: str, args: "tuple[object, ...]") -> None:
    # `glob` and `os.walk` hide the OSError of `os.scandir`. No global names here: the hook outlives them at exit.
    if event not in {"os.scandir", "pathlib.Path.glob", "pathlib.Path.rglob"}:
        return
    if not isinstance(args[0], (str, bytes, os.PathLike)):
        return
    path = os.fsdecode(args[0])
    own = placed(localized(path))
    # The host may have a /work or /data too, for example with its Python.
    if own != path and f"{own}/".startswith(_FOLDERS) and os.path.isdir(own) and os.listdir(own):
        raise RuntimeError(
            f"{path} is at {own} on this provider. Use a relative path, read $SWARM_DATA or $SWARM_OUTPUT "
            "in the process that uses it, or add `--isolation paths` to `swarm run`"
        )


sys.addaudithook(_check)
