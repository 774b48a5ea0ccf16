"""The bindings of device.cpp."""

from __future__ import annotations

import ctypes
import functools
from importlib.machinery import PathFinder
from pathlib import Path
from typing import NamedTuple


class Counters(NamedTuple):
    """Totals of this process over all devices. Those named `thread_` count only the calling thread."""

    bytes: int
    peak: int
    launches: int
    # Calls that make the host wait for a stream.
    syncs: int
    thread_launches: int
    thread_syncs: int
    # One bit for each device that has held a tensor.
    device_mask: int


@functools.cache
def library() -> ctypes.CDLL:
    spec = PathFinder.find_spec("torch")
    assert spec and spec.origin, "torch is not installed"
    here, torch = Path(__file__).parent, Path(spec.origin).parent
    wanted = (here / "torch-version").read_text()
    if repr(wanted) not in (torch / "version.py").read_text():
        raise RuntimeError(f"mock_cuda was built for another torch: install torch=={wanted}")
    # A job has torch at another path than the build had, so an rpath would not find it.
    ctypes.CDLL(str(torch / "lib/libtorch_cpu.so"))
    ctypes.CDLL(str(here / "libcuda.so.1"))
    return ctypes.CDLL(str(here / "libmock_device.so"))


def counters() -> Counters:
    values = (ctypes.c_int64 * len(Counters._fields))()
    library().mock_counters(values)
    return Counters(*values)


def launch(seconds: float, count: int = 1) -> None:
    """Queues kernels that keep the current stream busy for this long each."""
    library().mock_launch(ctypes.c_double(seconds), count)
