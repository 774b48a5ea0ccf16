"""Chooses the bits of the base weights, and of the activations between stages."""

from __future__ import annotations

import os
import sys

import torch

from .group import Group

SLOW_LINK_MBPS = 500
PROBES = 3  # TCP slow start or a busy CPU can delay a single one.


def choose_base_bits(group: Group) -> int:
    """16 stands for unquantized weights, which have 32 bits on a CPU."""
    setting = _setting("BASE_BITS", "16", "4")
    if setting != "auto":
        return int(setting)
    needed_bytes = float(os.environ.get("GPU_MIB_FOR_16_BITS") or 0) * 2**20
    is_too_large = torch.cuda.is_available() and needed_bytes > torch.cuda.mem_get_info()[0]
    return 4 if group.is_split or is_too_large else 16


def choose_activation_bits(group: Group) -> int:
    """All members must call this, and get the same answer."""
    setting = _setting("ACTIVATION_BITS", "8", "full")
    is_slow = lambda: all(group.measure_mbps() < SLOW_LINK_MBPS for _ in range(PROBES))
    if setting == "8" or (setting == "auto" and group.is_split and is_slow()):
        return 8
    [has_gpu] = group.exchange(torch.cuda.is_available())
    return 16 if all(has_gpu) else 32


def _setting(name: str, *choices: str) -> str:
    value = os.environ.get(name) or "auto"
    if value not in (*choices, "auto"):
        sys.exit(f"{name} must be {', '.join(choices)} or auto, not {value}")
    return value
