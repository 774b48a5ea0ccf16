"""Lets a background thread use the GPU while the script captures a CUDA graph."""

from __future__ import annotations

import ctypes
from typing import Any

_CAPTURE_MODE_RELAXED = 2


def relax_capture_mode(torch: Any) -> None:
    """In the default mode, a query, wait or allocation of the calling thread would abort another thread's capture."""
    if torch.version.hip:
        # Symbols are also looked up in a library's dependencies, so this finds the HIP runtime that torch uses.
        set_mode = ctypes.CDLL(torch._C.__file__).hipThreadExchangeStreamCaptureMode
    else:
        set_mode = ctypes.CDLL("libcuda.so.1").cuThreadExchangeStreamCaptureMode
    if set_mode(ctypes.byref(ctypes.c_int(_CAPTURE_MODE_RELAXED))) != 0:
        raise RuntimeError("could not set the stream capture mode")
