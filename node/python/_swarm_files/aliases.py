"""A job can have a folder at two paths: `/work` also at the project's local path, and its home also at the user's.

Symlinks, links in /proc and marks of prepared files name whichever path the program used.
"""

from __future__ import annotations

import contextlib
import os

from _swarm_files import image


def is_within(path: str, folder: str) -> bool:
    return f"{path}/".startswith(folder.rstrip("/") + "/")


class Aliases:
    def __init__(self, output: str, work: str, workdir: str = "", home: str = "", project_path: str = "") -> None:
        """`workdir` is the WORKDIR of the job's image."""
        folders = {project_path: work} if project_path else {}
        scratch = os.path.dirname(output)
        for folder in (scratch, f"{scratch}/home"):
            with contextlib.suppress(OSError):
                if home and os.path.samefile(image.ROOT + home if workdir else home, folder):
                    folders[os.path.normpath(home)] = folder
        # The longest comes first, since the project often lies in the home.
        self.folders = {
            root + alias: folders[alias]
            for alias in sorted(folders, key=len, reverse=True)
            for root in ("", image.ROOT)
        }

    def resolve(self, path: str) -> str:
        """The path at which every sandbox has this file."""
        for alias, folder in self.folders.items():
            if is_within(path, alias):
                return folder + path[len(alias) :]
        return path
