"""What the members of a job have saved, as lists in its storage.

`index/ATTEMPT/MEMBER` lists the files of one member: where each belongs (`work/out/model.pt`), who saved it, and the
object with its bytes. A list is replaced as a whole, so it never names half of a checkpoint.
"""

import io
import json

from _swarm_files import ray_results
from _swarm_saving.groups import family_of, group_of
from swarm import storage

# A requester that is there asks every few seconds.
_AWAY_MS = 30_000
# Workers that joined a running attempt have numbers from here on, see `node/lease/work/parts/saving.ts`.
_FIRST_ADDED = 100_000


def write_index(attempt, member, is_lead, files):
    """Returns how many members have the list now, and the number of changes of the storage up to it."""
    # Older providers could not restore a list that has these among its files.
    experiments = {path: entry for path, entry in files.items() if path.startswith(f"{ray_results.NAME}/")}
    files = {path: entry for path, entry in files.items() if path not in experiments}
    text = json.dumps({"lead": is_lead, "files": files, "experiments": experiments}).encode()
    answer = json.loads(storage._request("PUT", f"index/{attempt}/{member}", io.BytesIO(text)))
    return answer["copies"], answer["changes"]


def is_copied(changes):
    """Whether the job's requester has everything up to this change, or does not ask for it."""
    has = json.loads(storage._request("GET", "", query="copied"))
    return has.get("silentMs", _AWAY_MS) >= _AWAY_MS or has["changes"] >= changes


def read_indexes(earliest, latest):
    """Returns the latest attempt within these bounds that saved anything, and the lists of its members by number."""
    places = [tuple(map(int, name.split("/")[1:])) for name in names_below("index")]
    attempts = [attempt for attempt, _ in places if earliest <= attempt <= latest]
    if not attempts:
        return 0, {}
    last = max(attempts)
    return last, {member: json.loads(storage.get(f"index/{last}/{member}")) for at, member in places if at == last}


def names_below(folder):
    try:
        return [each["name"] for each in storage.ls(folder, deep=True) if each["type"] == "file"]
    except FileNotFoundError:
        return []


def merge(attempt, indexes):
    """The files that the members saved in an attempt, as one folder.

    Each member also lists what it got from the attempt before. What a member wrote itself counts before that, and the
    lead's files before those of others. Next comes the worker that joined last, since it may have replaced another.
    """
    order = sorted(indexes.items(), key=lambda item: (not item[1]["lead"], -max(item[0], _FIRST_ADDED - 1), item[0]))
    written, files = {}, {}
    for member, index in order:
        for path, entry in index["files"].items():
            if entry["by"] == [attempt, member]:
                written.setdefault(path, []).append((member, entry))
    if order:
        # A file that the lead has deleted is still listed by the others.
        files = {path: entry for path, entry in order[0][1]["files"].items() if path not in written}
    files.update({path: entries[0][1] for path, entries in written.items()})
    return _without_begun(files, _written_checkpoints(indexes, attempt))


def inherited(attempt: int) -> dict:
    """The files of earlier attempts that the lead still lists. It deletes their own lists before a later worker joins."""
    lists = [each["files"] for each in read_indexes(attempt, attempt)[1].values() if each["lead"]]
    return {path: entry for files in lists for path, entry in files.items() if entry["by"][0] < attempt}


def experiments_of(indexes: dict) -> dict:
    """The lead's `~/ray_results`. The other members list that of the attempt before."""
    return max(indexes.values(), key=lambda index: index["lead"], default={}).get("experiments", {})


def unfinished(indexes, attempt, member, savers_at_least):
    """The numbered checkpoints of a member since the last one that all members have saved, and that one too.

    Members save at different speeds. If the quickest forgot its old ones, there might be no whole checkpoint at all.
    With fewer savers than `savers_at_least`, none is whole yet.
    """
    needed = set()
    for checkpoints in _written_checkpoints(indexes, attempt).values():
        savers = set().union(*checkpoints.values())
        mine = {
            group: max(entry["mtime"] for entry in writers[member].values())
            for group, writers in checkpoints.items()
            if member in writers
        }
        if max(len(savers), savers_at_least) > 1:
            whole = [mine[group] for group in _whole(checkpoints) if group in mine and len(savers) >= savers_at_least]
            needed |= {group for group, time in mine.items() if time >= max(whole, default=0)}
    return needed


def _written_checkpoints(indexes: dict, attempt: int) -> dict:
    """The entries that were written in this attempt, by family, checkpoint, member and path within the checkpoint."""
    families: dict = {}
    for member, index in indexes.items():
        for path, entry in index["files"].items():
            group = group_of(path)
            if family_of(group) is not None and entry["by"] == [attempt, member]:
                writers = families.setdefault(family_of(group), {}).setdefault(group, {})
                writers.setdefault(member, {})[path[len(group) :]] = entry
    return families


def _whole(checkpoints: dict) -> "set[str]":
    """The checkpoints of a family that have as many shards as any other, or one of each member that the job had then."""
    savers = {member: files for writers in checkpoints.values() for member, files in writers.items()}
    originals = {member: files for member, files in savers.items() if member < _FIRST_ADDED}

    def shards(writers: dict) -> int:
        # A replacement may write a lost worker's files again.
        return len(writers if len(originals) == len(savers) else set(map(frozenset, writers.values())))

    most = max(map(shards, [originals, *checkpoints.values()]))

    def expected(writers: dict) -> int:
        counts = [entry["members"] for files in writers.values() for entry in files.values() if "members" in entry]
        return min(most, max(counts, default=most))

    return {group for group, writers in checkpoints.items() if shards(writers) >= expected(writers)}


def _without_begun(files, families):
    """Leaves out a checkpoint that some members have saved and others not yet, if there is another one."""
    groups, begun = set(map(group_of, files)), set()
    for family, checkpoints in families.items():
        torn = checkpoints.keys() - _whole(checkpoints)
        # What nobody wrote in this attempt was whole in the one before.
        if any(family_of(group) == family for group in groups - torn):
            begun |= torn
    return {path: entry for path, entry in files.items() if group_of(path) not in begun}
