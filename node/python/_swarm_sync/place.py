"""Where a process is among the job's providers."""

from __future__ import annotations

import os
from dataclasses import dataclass

from .notices import refuse


@dataclass(frozen=True)
class Place:
    """A process has an ID: its rank, plus `world` times the number of the replacement that it belongs to."""

    rank: int
    world: int
    # The providers' addresses, in rank order.
    hosts: list[str]
    # 0 for the providers that started the training.
    replacement: int

    @staticmethod
    def find(rank: int, world: int) -> Place:
        hosts = os.environ["SWARM_NODE_IPS"].split(",")
        place = Place(rank, world, hosts, int(os.environ.get("SWARM_SYNC_REPLACEMENT", "0")))
        if world % len(hosts) or place.node_of(rank) != int(os.environ["SWARM_NODE_RANK"]):
            refuse(
                f"a world size of {world} on {len(hosts)} providers, with rank {rank} on this one",
                "Start the script with `torchrun`, without --standalone, --nnodes and --rdzv-backend",
            )
        return place

    @property
    def id(self) -> int:
        return self.rank + self.world * self.replacement

    @property
    def per_node(self) -> int:
        return self.world // len(self.hosts)

    @property
    def leaders(self) -> list[int]:
        """The first rank of each provider. Only these exchange updates."""
        return list(range(0, self.world, self.per_node))

    @property
    def is_leader(self) -> bool:
        return self.rank % self.per_node == 0

    def node_of(self, process: int) -> int:
        return process % self.world // self.per_node

    def siblings(self, process: int) -> list[int]:
        """All processes of the same provider, its leader first."""
        first = process - process % self.per_node
        return list(range(first, first + self.per_node))

    def name(self, process: int) -> str:
        return f"{'the replacement for ' if process >= self.world else ''}rank {process % self.world}"
