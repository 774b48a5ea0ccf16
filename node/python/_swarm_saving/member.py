"""A saver's place in its job, as the node reports it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from _swarm_files import outside
from _swarm_files.aliases import is_within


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
    # The directories that the members share, relative to the working directory. `.` stands for the project and the home.
    shared: Sequence[str] = ()

    @property
    def saves_separately(self) -> bool:
        return self.size > 1 and not self.peer

    def shares(self, path: str) -> bool:
        area, _, rest = path.partition("/")
        if "." in self.shared:
            return area not in ("output", outside.TMP)
        return area in ("work", "image") and any(is_within(rest, folder) for folder in self.shared)
