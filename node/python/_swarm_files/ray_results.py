"""Finds `~/ray_results`, where Ray Train, Tune and RLlib keep their experiments by default."""

from __future__ import annotations

import os

from _swarm_files import image, volumes
from _swarm_files.aliases import Aliases, is_within

NAME = "ray_results"


def folder(output: str, work: str, workdir: str, home: str, aliases: Aliases) -> str | None:
    """None if it lies in a volume, or in a directory that is returned and backed up anyway."""
    covered = [os.path.realpath(output), os.path.realpath(work)]
    if workdir:
        real = image.real_path(os.path.join(home, NAME), (output, work))
        covered.append(os.path.normpath(image.ROOT + workdir))
    else:
        real = os.path.realpath(os.path.join(home or os.path.dirname(output), NAME))
    # A volume is mounted only at the path that the program uses.
    if any(is_within(real, place) for place in volumes.mount_points()):
        return None
    real = aliases.resolve(real)
    return None if any(is_within(real, other) for other in covered) else real
