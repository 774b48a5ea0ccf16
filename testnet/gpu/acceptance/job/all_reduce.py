"""Sums 16 MiB over two ranks with NCCL."""

import time

import torch
import torch.distributed as dist
from result import report

dist.init_process_group("nccl")
numbers = torch.arange(1 << 22, dtype=torch.float32)
# The first round also makes the connections.
for _ in range(2):
    values = numbers.cuda() * (dist.get_rank() + 1)
    start = time.monotonic()
    dist.all_reduce(values)
    torch.cuda.synchronize()
    seconds = time.monotonic() - start
report(wrong=(values.cpu() != 3 * numbers).sum().item(), mbPerSecond=round(numbers.nbytes / seconds / 1e6))
dist.destroy_process_group()
