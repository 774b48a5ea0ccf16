"""Gives a CPU build of torch `cuda` devices and the backend `nccl`, once it is imported. See testnet/gpu/README.md."""

from __future__ import annotations

import importlib
import sys
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any

from mock_cuda.device import Counters, counters, launch, library

__all__ = ["Counters", "counters", "launch"]


class _TorchFinder:
    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name) if name == "torch" else None
        if spec is None:
            return None
        loader: Any = spec.loader
        execute = loader.exec_module

        def exec_module(module: ModuleType) -> None:
            library()
            execute(module)
            for patch in ("torch_cuda", "torch_nccl", "torch_rnn"):
                importlib.import_module(f"mock_cuda.{patch}")

        loader.exec_module = exec_module
        return spec


if "torch" in sys.modules:
    raise ImportError("torch looks for CUDA only once, so import mock_cuda first")
# Other finders, such as a job's, stay in front, so that their hooks see torch with CUDA.
sys.meta_path.insert(sys.meta_path.index(PathFinder), _TorchFinder())
