"""A saver's place in its job, as the node reports it."""

from __future__ import annotations

from typing import NamedTuple


class Member(NamedTuple):
    attempt: int
    # Its rank, or a number from `index.FIRST_ADDED` on.
    number: int
    is_lead: bool
    # How many members the job has.
    size: int
    max_bytes: int
    # Its peer ID, if the members save together.
    peer: str = ""
    is_per_node: bool = False
    # Whether training goes on without lost members.
    is_resilient: bool = False
    # The time between two backups that nobody has asked for. They never pause the program. 0 with `--min-nodes`.
    every_s: float = 0

    @property
    def saves_separately(self) -> bool:
        return self.size > 1 and not self.peer
