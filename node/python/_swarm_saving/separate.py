"""Keeps checkpoints whole if members save at separate moments, as with `--sync local` and in backups of format 1."""

from __future__ import annotations

from collections.abc import Iterable

from _swarm_saving.groups import family_of, group_of, is_log
from _swarm_saving.index import FIRST_ADDED, Entry, Lists

# The files of one checkpoint, by member.
Writers = dict[int, dict[str, Entry]]


def unfinished(indexes: Lists, attempt: int, member: int, savers_at_least: int) -> set[str]:
    """The numbered checkpoints of a member since the last one that all members have saved, and that one too.

    Members save at different speeds. If the quickest forgot its old ones, there might be no whole checkpoint at all.
    With fewer savers than `savers_at_least`, none is whole yet.
    """
    needed: set[str] = set()
    for checkpoints in _written_checkpoints(indexes, attempt).values():
        savers = {saver for writers in checkpoints.values() for saver in writers}
        mine = {
            group: max(entry["mtime"] for entry in writers[member].values())
            for group, writers in checkpoints.items()
            if member in writers
        }
        if max(len(savers), savers_at_least) > 1:
            whole = [mine[group] for group in _whole(checkpoints) if group in mine and len(savers) >= savers_at_least]
            needed |= {group for group, time in mine.items() if time >= max(whole, default=0)}
    return needed


def _written_checkpoints(indexes: Lists, attempt: int) -> dict[str | None, dict[str, Writers]]:
    """The entries that were written in this attempt, by family, checkpoint, member and path within the checkpoint."""
    families: dict[str | None, dict[str, Writers]] = {}
    for member, index in indexes.items():
        for path, entry in index.files.items():
            group = group_of(path)
            if family_of(group) is not None and not is_log(path) and entry["by"] == [attempt, member]:
                writers = families.setdefault(family_of(group), {}).setdefault(group, {})
                writers.setdefault(member, {})[path[len(group) :]] = entry
    return families


def _whole(checkpoints: dict[str, Writers]) -> set[str]:
    """The checkpoints of a family that have as many shards as any other, or one of each member that the job had then."""
    savers = {member: files for writers in checkpoints.values() for member, files in writers.items()}
    originals = {member: files for member, files in savers.items() if member < FIRST_ADDED}

    def shards(writers: Writers) -> int:
        # A replacement may write a lost worker's files again.
        return len(writers if len(originals) == len(savers) else set(map(frozenset, writers.values())))

    most = max(map(shards, [originals, *checkpoints.values()]))

    def expected(writers: Writers) -> int:
        counts = [entry["members"] for files in writers.values() for entry in files.values() if "members" in entry]
        return min(most, max(counts, default=most))

    return {group for group, writers in checkpoints.items() if shards(writers) >= expected(writers)}


def torn(indexes: Lists, attempt: int, paths: Iterable[str]) -> set[str]:
    """The checkpoints that some members have saved and others not yet, if there is another one."""
    groups = set(map(group_of, paths))
    found: set[str] = set()
    for family, checkpoints in _written_checkpoints(indexes, attempt).items():
        partial = checkpoints.keys() - _whole(checkpoints)
        # What nobody wrote in this attempt was whole in the one before.
        if any(family_of(group) == family for group in groups - partial):
            found |= partial
    return found
