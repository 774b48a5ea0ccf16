"""The shared directories on this member's disk. This process has a mount namespace without their FUSE mounts."""

from __future__ import annotations

import errno
import os
import stat
from pathlib import PurePath

from _swarm_files import volumes
from _swarm_files.aliases import is_within

from .network import failure

# Each member compiles for itself. Waiting for the others would slow down every import.
BYTECODE = "__pycache__"


class Roots:
    def __init__(self, folders: list[str], private: list[str]) -> None:
        """`private` are directories that stay with each member, as do the mounts below the folders."""
        self.folders = folders
        mounts = {each for each in volumes.all_mount_points() if any(is_within(each, top) for top in folders)}
        # The directories that lead to them, such as to the provider's Python in a home of the same name.
        self.above_mounts = {str(above) for each in mounts for above in (each, *PurePath(each).parents)}
        # The innermost one decides.
        self._tops = sorted((f"{each}/" for each in {*folders, *private, *mounts}), key=len, reverse=True)

    def is_private(self, path: str) -> bool:
        return self._top_of(path) not in self.folders or f"/{BYTECODE}/" in f"{path}/"

    def check(self, path: str) -> None:
        """Refuses a path from another member unless it lies in a shared directory, with no link on the way."""
        if path != os.path.normpath(path) or "\0" in path or self.is_private(path):
            raise failure(errno.EPERM)
        parent = self._top_of(path)
        for name in path[len(parent) :].split("/")[1:-1]:
            parent = f"{parent}/{name}"
            if not stat.S_ISDIR(os.lstat(parent).st_mode):
                raise failure(errno.ENOTDIR)

    def _top_of(self, path: str) -> str:
        return next((top[:-1] for top in self._tops if f"{path}/".startswith(top)), "")
