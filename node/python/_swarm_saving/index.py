"""The lists of a backup in the job's storage. `node/files/storage/backup-list.ts` reads them too.

`index/ATTEMPT/MEMBER` lists the files of one member. If members save together, the lead's list names objects with the
lists of the others, so replacing it commits the whole backup. A stored list may have some of its files under
`experiments` and `parted`. In format 1, it has no other keys than `lead`, `files` and `experiments`.
"""

from __future__ import annotations

import io
import json
from dataclasses import dataclass, field
from typing import Any

from swarm import storage

# A file: `by` (attempt and member), `size` and `mtime`, and a `link` or else `mode`, `crc`, and a `key` or `parts`.
# Of a sparse file, only its `pieces` are stored, side by side, and `crc` covers them and their offsets.
# Hard links to one file have the same `twin`. A file that was still being written has `open`.
Entry = dict[str, Any]
# The values of `open`: text that ends with a whole line, and anything else.
LINES, TORN = "lines", "torn"
# The key of an object, an offset in it, and a number of bytes.
Part = tuple[str, int, int]

FORMAT = 2
# Workers that joined a running attempt have numbers from here on, see `node/files/storage/backup-list.ts`.
FIRST_ADDED = 100_000
# A requester that is there asks every few seconds.
_AWAY_MS = 30_000
# A link in stored lists, which stands for the files that a reader of format 1 could not restore.
_NOTICE = "output/swarm-not-restored"


@dataclass
class MemberList:
    is_lead: bool
    files: dict[str, Entry]
    # Whether all members saved at the same moment.
    is_joint: bool = False
    deleted: list[str] = field(default_factory=list)
    # The restored versions that this member has changed or deleted.
    replaced: list[str] = field(default_factory=list)
    # Files that are missing, and whether they stay incomplete even if the program writes to them again.
    left_out: dict[str, bool] = field(default_factory=dict)
    # In the lead's list: the `member`, `peer` and `key` of each other one, and `lost` if that is from an earlier moment.
    others: list[dict[str, Any]] = field(default_factory=list)
    # The time and mode of each directory, and whether it is empty.
    folders: dict[str, tuple[int, int, bool]] = field(default_factory=dict)
    # Of the uploads that have only got another mode.
    modes: dict[str, int] = field(default_factory=dict)

    def keys(self) -> set[str]:
        return {key for entry in self.files.values() for key, _, _ in parts_of(entry)} | {
            each["key"] for each in self.others
        }


Lists = dict[int, MemberList]


def parts_of(entry: Entry) -> list[Part]:
    return [(entry["key"], 0, entry["size"])] if "key" in entry else entry.get("parts", [])


def version_of(path: str, entry: Entry) -> str:
    attempt, member = entry["by"]
    return f"{attempt}-{member}:{path}"


def encode(listed: MemberList) -> bytes:
    fields = {
        "joint": listed.is_joint,
        "deleted": listed.deleted,
        "replaced": listed.replaced,
        "leftOut": listed.left_out,
        "folders": listed.folders,
        "modes": listed.modes,
    }
    whole = {"format": FORMAT, "lead": listed.is_lead, "files": listed.files, **fields, "others": listed.others}
    return json.dumps(whole, separators=(",", ":")).encode()


def _read(key: str) -> MemberList:
    found = json.loads(storage.get(key))
    files = {**found["files"], **found.get("experiments", {}), **found.get("parted", {})}
    left_out = found.get("leftOut", {})
    # In format 1, it comes from a provider that did go on without those files.
    if files.pop(_NOTICE, None) and "format" not in found:
        left_out[_NOTICE] = True
    if "format" not in found:
        return MemberList(found["lead"], files, left_out=left_out)
    changes = found["deleted"], found["replaced"], left_out, found["others"]
    return MemberList(found["lead"], files, found["joint"], *changes, found.get("folders", {}), found.get("modes", {}))


def write(attempt: int, member: int, text: bytes) -> tuple[int, int]:
    """Returns how many members have the list now, and the number of changes of the storage up to it."""
    answer = json.loads(storage._request("PUT", f"index/{attempt}/{member}", io.BytesIO(text)))
    return answer["copies"], answer["changes"]


def is_copied(changes: int) -> bool:
    """Whether the job's requester has everything up to this change, or does not ask for it."""
    has = json.loads(storage._request("GET", "", query="copied"))
    return has.get("silentMs", _AWAY_MS) >= _AWAY_MS or has["changes"] >= changes


def read_lists(earliest: int, latest: int) -> tuple[int, Lists]:
    """Returns the latest attempt within these bounds that saved anything, and the lists of its members."""
    places = [tuple(map(int, name.split("/")[1:])) for name in sizes_below("index")]
    last = max((attempt for attempt, _ in places if earliest <= attempt <= latest), default=0)
    found = {member: _read(f"index/{last}/{member}") for attempt, member in places if attempt == last}
    lists = {member: each for member, each in found.items() if each.is_lead or not each.is_joint}
    return last, {**lists, **{other["member"]: _read(other["key"]) for each in lists.values() for other in each.others}}


def read_leads_list(attempt: int) -> MemberList | None:
    return next((each for each in map(_read, sizes_below(f"index/{attempt}")) if each.is_lead), None)


def write_activity(attempt: int, member: int, activity: dict[str, bool]) -> None:
    """Records where a worker is adding files. If it is lost, its newest ones there are in no backup."""
    storage.put(f"activity/{attempt}/{member}", json.dumps(activity))


def read_activity(attempt: int, member: int) -> dict[str, bool]:
    try:
        return json.loads(storage.get(f"activity/{attempt}/{member}"))
    except FileNotFoundError:
        return {}


def sizes_below(folder: str) -> dict[str, int]:
    try:
        return {each["name"]: each["size"] for each in storage.ls(folder, deep=True) if each["type"] == "file"}
    except FileNotFoundError:
        return {}
