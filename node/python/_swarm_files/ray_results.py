"""Finds `~/ray_results`, where Ray Train, Tune and RLlib keep their experiments by default."""

from __future__ import annotations

import os

from _swarm_files import image, volumes

NAME = "ray_results"


def folder(output: str, work: str, workdir: str = "", home: str = "") -> str | None:
    """None if it lies in a volume, or in a directory that is returned and backed up anyway."""
    covered = [os.path.realpath(output), os.path.realpath(work), *volumes.mount_points()]
    if workdir:
        real = image.real_path(os.path.join(home, NAME), (output, work))
        covered.append(os.path.normpath(image.ROOT + workdir))
    else:
        real = os.path.realpath(os.path.join(home or os.path.dirname(output), NAME))
    return None if any(f"{real}/".startswith(f"{other}/") for other in covered) else real
