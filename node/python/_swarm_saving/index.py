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
    lead's files before those of others.
    """
    order = sorted(indexes.items(), key=lambda item: (not item[1]["lead"], item[0]))
    written, files = {}, {}
    for member, index in order:
        for path, entry in index["files"].items():
            if entry["by"] == [attempt, member]:
                written.setdefault(path, []).append((member, entry))
    if order:
        # A file that the lead has deleted is still listed by the others.
        files = {path: entry for path, entry in order[0][1]["files"].items() if path not in written}
    files.update({path: entries[0][1] for path, entries in written.items()})
    return _without_begun(files, written)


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
    families = {}
    for at, each in indexes.items():
        for path, entry in each["files"].items():
            family = family_of(group_of(path))
            if family is not None and entry["by"] == [attempt, at]:
                times = families.setdefault(family, {}).setdefault(at, {})
                times[group_of(path)] = max(times.get(group_of(path), 0), entry["mtime"])
    needed = set()
    for savers in families.values():
        mine = savers.get(member, {})
        if max(len(savers), savers_at_least) > 1:
            are_all = len(savers) >= savers_at_least
            writers = {group: {at for at in savers if group in savers[at]} for group in set().union(*savers.values())}
            expected = _writers_of_whole(list(writers.values()))
            whole = [mine[group] for group in mine if are_all and len(writers[group]) == expected]
            needed |= {group for group, time in mine.items() if time >= max(whole, default=0)}
    return needed


def _writers_of_whole(writers: "list[set[int]]") -> int:
    """How many members write a whole checkpoint, given the writers of each. An added worker may stand for a lost one."""
    originals = {member for each in writers for member in each if member < _FIRST_ADDED}
    return max(map(len, [originals, *writers]))


def _without_begun(files, written):
    """Leaves out a checkpoint that some members have saved and others not yet, if there is another one."""
    writers, families = {}, {}
    for path in files:
        group = group_of(path)
        if family_of(group) is not None:
            families.setdefault(family_of(group), set()).add(group)
            writers.setdefault(group, set()).update(member for member, _ in written.get(path, []))
    begun = set()
    for groups in families.values():
        expected = _writers_of_whole([writers[group] for group in groups])
        # What nobody wrote in this attempt was whole in the one before.
        whole = {group for group in groups if len(writers[group]) in (expected, 0)}
        if whole:
            begun |= groups - whole
    return {path: entry for path, entry in files.items() if group_of(path) not in begun}
