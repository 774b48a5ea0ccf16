"""Registers nccl.cpp as the backend `nccl`."""

import importlib
import types
from datetime import timedelta
from typing import Any

import torch
import torch.distributed as dist
from torch.distributed import distributed_c10d as c10d

_nccl = importlib.import_module("mock_cuda._nccl")


class _IsNccl(type):
    def __instancecheck__(cls, value: Any) -> bool:
        return type(value) is torch._C._distributed_c10d.Backend and value.name() == "nccl"


class ProcessGroupNCCL(metaclass=_IsNccl):
    Options = types.SimpleNamespace

    def __new__(cls, store: Any, rank: int, size: int, options: Any) -> Any:
        return _nccl.wrap(dist.ProcessGroupGloo(store, rank, size, options._timeout))


c10d._NCCL_AVAILABLE, c10d.ProcessGroupNCCL, dist.ProcessGroupNCCL = True, ProcessGroupNCCL, ProcessGroupNCCL
c10d.default_pg_nccl_timeout = timedelta(minutes=10)
# DDP's statistics need a timer that only CUDA builds have.
dist.Logger.set_runtime_stats_and_log = lambda _: None
