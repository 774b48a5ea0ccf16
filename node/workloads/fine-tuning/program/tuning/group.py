"""The members that train one model together. An unsplit run is a group of one, which uses no network."""

from __future__ import annotations

import json
import os
import time
import zlib
from datetime import timedelta
from typing import Any

import safetensors.torch
import torch
import torch.distributed as dist

# A member may download its layers for hours. The nodes detect a lost or hung member much sooner, and restart the job.
TIMEOUT = timedelta(hours=12)
PROBE_BYTES = 4 << 20
# In these modules a member waits for another member, or for its node's downloads and storage.
WAITING_MODULES = ("tuning.group.", "tuning.link.", "tuning.stop.", "swarm.", "_swarm_weights.")

Tensors = dict[str, torch.Tensor]


class Group:
    def __init__(self) -> None:
        self.partition = [int(count) for count in os.environ.get("SWARM_SPLIT_LAYERS", "").split(",") if count]
        self.size = max(1, len(self.partition))
        self.is_split = self.size > 1
        self.rank = int(os.environ["SWARM_NODE_RANK"]) if self.is_split else 0
        self.is_first, self.is_last = self.rank == 0, self.rank == self.size - 1
        if self.is_split:
            _watch_for_hangs()
            # Gloo also with GPUs: the link is far slower than a copy to the host.
            dist.init_process_group("gloo", rank=self.rank, world_size=self.size, timeout=TIMEOUT)

    def layers(self, rank: int) -> range:
        return range(sum(self.partition[:rank]), sum(self.partition[: rank + 1]))

    def log(self, line: str) -> None:
        if self.is_first:
            print(line, flush=True)

    def exchange(self, *values: float) -> list[list[float]]:
        """Returns, for each argument, the values of all members."""
        own = torch.tensor(values, dtype=torch.float64)
        gathered = [own.clone() for _ in range(self.size)]
        if self.is_split:
            dist.all_gather(gathered, own)
        return torch.stack(gathered, dim=1).tolist()

    def barrier(self) -> None:
        self.exchange(0)

    def broadcast(self, value: Any) -> Any:
        """Returns rank 0's value, which is sent as JSON."""
        if not self.is_split:
            return value
        own = bytearray(zlib.compress(json.dumps(value).encode()) if self.is_first else b"")
        [sizes] = self.exchange(len(own))
        data = own or bytearray(int(sizes[0]))
        dist.broadcast(torch.frombuffer(data, dtype=torch.uint8), 0)
        return json.loads(zlib.decompress(data))

    def gather(self, tensors: Tensors) -> Tensors:
        """Gives rank 0 the tensors of all members. torch's `gather_object` would unpickle what a peer sends."""
        data = bytearray(b"" if self.is_first else safetensors.torch.save(tensors))
        [sizes] = self.exchange(len(data))
        if not self.is_first:
            dist.send(torch.frombuffer(data, dtype=torch.uint8), 0)
            return {}
        for rank in range(1, self.size):
            received = torch.empty(int(sizes[rank]), dtype=torch.uint8)
            dist.recv(received, rank)
            tensors = {**tensors, **safetensors.torch.load(received.numpy().tobytes())}
        return tensors

    def measure_mbps(self) -> float:
        """The bandwidth of the slowest link between neighbouring stages, with both directions in use."""
        neighbours = [rank for rank in (self.rank - 1, self.rank + 1) if 0 <= rank < self.size]
        probe = torch.zeros(PROBE_BYTES, dtype=torch.uint8)
        self.barrier()
        start = time.perf_counter()
        receives = [dist.irecv(torch.empty_like(probe), rank) for rank in neighbours]
        for transfer in receives + [dist.isend(probe, rank) for rank in neighbours]:
            transfer.wait()
        [seconds] = self.exchange(time.perf_counter() - start)
        return PROBE_BYTES * 8 / 1e6 / max(seconds)

    def close(self) -> None:
        if self.is_split:
            self.barrier()
            dist.destroy_process_group()


def _watch_for_hangs() -> None:
    from _swarm_watchdog import watch_thread

    watch_thread(lambda stack: any(call.startswith(WAITING_MODULES) for call in stack))
