"""The size of a job whose workers come and go. It tells a smaller job's checkpoint from one that lacks a shard."""

from __future__ import annotations

from _swarm_saving.groups import family_of, group_of
from _swarm_saving.uploads import Entry


class Membership:
    def __init__(self, members: int) -> None:
        # The number of members from each time on, in nanoseconds. Only the lead learns of changes.
        self.counts = {0: members}

    def has_had_others(self) -> bool:
        return max(self.counts.values()) > 1

    def mark(self, group: str, entries: dict[str, Entry], saved: dict[str, Entry]) -> None:
        """Records how many members can have written a checkpoint: the most that there were since the previous one."""
        family = family_of(group)
        if family is None or not entries or len(self.counts) == 1:
            return
        times = [entry["mtime"] for entry in entries.values()]
        first_ns, last_ns = min(times), max(times)
        siblings = {other for other in set(map(group_of, saved)) - {group} if family_of(other) == family}
        others = [entry["mtime"] for path, entry in saved.items() if group_of(path) in siblings]
        previous_ns = max([0, *(at for at in others if at < first_ns)])
        since_ns = max(at for at in self.counts if at <= previous_ns)
        most = max(count for at, count in self.counts.items() if since_ns <= at <= max(last_ns, since_ns))
        for entry in entries.values():
            entry["members"] = most
