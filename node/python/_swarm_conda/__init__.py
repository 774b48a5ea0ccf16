"""Installs the conda environment of a job, inside its sandbox. See `node/lease/work/parts/preparation/conda.ts`."""

import sys
from pathlib import Path
from typing import Any, Literal

from _swarm_root import ROOT

PREFIX = Path(f"{ROOT}/ray/conda")
PYTHON = PREFIX / "bin/python"
# On the file system of the prefix, so that packages are linked and not copied.
SCRATCH = Path(f"{ROOT}/ray/.conda-scratch")
# This program runs in the same Python as the job's Ray.
RAY_PYTHON = f"{sys.version_info.major}.{sys.version_info.minor}"

Json = dict[str, Any]


class Failure(Exception):
    """After a fault of the `packages` the job may use wheels, and after one of the `provider` it goes to another."""

    def __init__(self, fault: Literal["packages", "provider", "script"], reason: str) -> None:
        super().__init__(reason)
        self.fault = fault
