"""Lets scripts find the job's venv by its names on the user's machine, see `node/lease/environment/aliases.ts`.

Its arguments are a path and the name of a conda environment. Either can be empty.
"""

import os
import sys
from pathlib import Path

sys.path.append(os.path.dirname(__file__))
from _swarm_conda.commands import TOOLS, install_commands
from _swarm_root import ROOT


def link(path: Path, target: Path) -> None:
    if not os.path.lexists(path):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.symlink_to(target)


def main(path: str, conda_name: str) -> None:
    target = venv = Path(f"{ROOT}/env")
    if conda_name:
        target = install_commands(Path(f"{ROOT}/ray/.conda-commands"), conda_name)
        for tool in TOOLS:
            link(venv / "bin" / tool, target / "bin" / tool)
    if path:
        link(Path(path).expanduser(), target)


main(*sys.argv[1:])
