"""The files of a job's container image, as Swarm's own programs see them from outside of it."""

from __future__ import annotations

import errno
import os

from _swarm_files import changes

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

# The root folder of the image in the sandbox, and the upper layer of its overlay.
ROOT, LAYER = "/image", "/image-changes"

# What Swarm itself puts into the layer.
_OWN = frozenset(
    [f"/etc/{name}" for name in ("passwd", "group", "hosts", "hostname", "resolv.conf")] + ["/usr/bin/nvidia-smi", "/work"]
)
# See `node/lease/image/startup-files.ts`.
_STARTUP_FILE = "zz-swarm.pth"
_DRIVER = "/usr/local/nvidia/lib64/"
# Programs write here as a side effect, so these are no results unless the WORKDIR is in one of them.
_SYSTEM = frozenset("bin dev etc lib lib64 proc ray run sbin sys tmp usr var".split())
_MAX_LINKS = 40


def is_result(path: str, workdir: str) -> bool:
    """Whether an absolute path in the image can hold a result of the program."""
    if path in _OWN or path.startswith(_DRIVER) or _is_startup_file(path):
        return False
    if workdir != "/" and path.startswith(workdir + "/"):
        return True
    top, *rest = path.split("/")[1:]
    # Hidden folders in a home are settings and caches.
    return top not in _SYSTEM and not (top in ("root", "home") and any(name.startswith(".") for name in rest))


def _is_startup_file(path: str) -> bool:
    """A directory that is in the layer only for that file counts too, or a venv would be reported as left behind."""
    try:
        while not os.path.islink(LAYER + path):
            (only,) = os.listdir(LAYER + path)
            path += "/" + only
    except (OSError, ValueError):
        pass
    return os.path.basename(path) == _STARTUP_FILE


def changed(workdir: str, folder: str = "", root: str = ROOT, **handlers: Any) -> Iterator[tuple[str, os.stat_result]]:
    """Like `changes.changed`, for a folder of the image, by default its WORKDIR. Inside the image, `root` is empty."""
    prefix = (folder or workdir).rstrip("/") + "/"
    # Nothing is uploaded to it, so all of the layer is new.
    layer = os.path.normpath(LAYER + prefix)
    if os.path.isdir(layer) and os.listdir(layer):
        for path, info in changes.changed(root + prefix, "", layer, stays=changes.is_cache, **handlers):
            if is_result(prefix + path, workdir):
                yield path, info


def real_path(path: str, shared: tuple[str, ...]) -> str:
    """`os.path.realpath` for links that a program made in the image. It has the folders `shared` of the sandbox."""
    rest = (path[len(ROOT) :] if f"{path}/".startswith(ROOT + "/") else path).split("/")
    real, links = "/", 0
    while rest:
        step = os.path.normpath(os.path.join(real, rest.pop(0)))
        if not os.path.islink(ROOT + step):
            real = step
            continue
        links += 1
        if links > _MAX_LINKS:
            raise OSError(errno.ELOOP, os.strerror(errno.ELOOP))
        target = os.readlink(ROOT + step)
        real, rest = "/" if os.path.isabs(target) else real, target.split("/") + rest
    is_shared = any(f"{real}/".startswith(folder + "/") for folder in shared)
    return real if is_shared else os.path.normpath(ROOT + real)
