"""Decides which of the saved files a member of the next attempt gets."""

from __future__ import annotations

import dataclasses

from _swarm_saving import index, separate
from _swarm_saving.groups import group_of, is_log, may_be_checkpoint, without_numbers
from _swarm_saving.index import FIRST_ADDED, Entry, Lists, MemberList, version_of
from _swarm_saving.member import Member
from _swarm_saving.places import parent_of

# Has the versions of files that belong to no member any more.
_EARLIER_RANKS = "output/earlier-ranks"


def inheritance(member: Member) -> tuple[MemberList, int]:
    """Returns what the member gets, and how many members have saved it."""
    # The lead deletes the lists of earlier attempts before a later worker joins.
    if member.number >= FIRST_ADDED and (lead := index.read_leads_list(member.attempt)):
        earlier = {path: entry for path, entry in lead.files.items() if entry["by"][0] < member.attempt}
        return dataclasses.replace(lead, is_lead=False, files=earlier, is_joint=False, replaced=[], others=[]), 0
    attempt, lists = index.read_lists(1, member.attempt - 1)
    versions = _versions(attempt, lists)
    foreign = _of_other_ranks(member, lists, versions) if member.is_per_node and member.number in lists else set()
    foreign = {path for path in foreign if not member.shares(path)}
    shares = (_share_of(member, path, held) for path, held in versions.items() if path not in foreign)
    files = {name: entry for share in shares for name, entry in share.items()}
    missing = sorted(item for each in lists.values() for item in each.left_out.items())
    left_out = {path: is_lasting for path, is_lasting in missing if is_lasting or path not in versions}
    for lost in (other["member"] for each in lists.values() for other in each.others if other.get("lost")):
        for path, is_changing in index.read_activity(attempt, lost).items():
            # What another member has too is a download.
            if is_changing or not versions.get(path, {}).keys() - {lost}:
                left_out[any_beside(path)] = True
    deleted = sorted({path for each in lists.values() for path in each.deleted})
    # Of several members' times, the newest comes last.
    folders = dict(sorted(item for each in lists.values() for item in each.folders.items() if item[0] not in foreign))
    modes = {path: mode for each in lists.values() for path, mode in each.modes.items()}
    return MemberList(member.is_lead, files, deleted=deleted, left_out=left_out, folders=folders, modes=modes), len(lists)


def any_beside(path: str) -> str:
    """Stands for lost files of unknown names in the directory of this one."""
    return f"{path.rpartition('/')[0]}/*"


def _versions(attempt: int, lists: Lists) -> dict[str, dict[int, Entry]]:
    """The current versions of each path, by the members that hold them.

    The lead comes first, and then the worker that joined last, since it may have replaced another.
    """
    order = sorted(lists, key=lambda number: (not lists[number].is_lead, -max(number, FIRST_ADDED - 1), number))
    replaced = {version for each in lists.values() for version in each.replaced}
    written = {path for each in lists.values() for path, entry in each.files.items() if entry["by"][0] == attempt}
    versions: dict[str, dict[int, Entry]] = {}
    for number in order:
        for path, entry in lists[number].files.items():
            if lists[number].is_joint:
                is_current = version_of(path, entry) not in replaced
            else:
                # Lists of separate moments may disagree about what was replaced.
                is_current = entry["by"][0] == attempt or (path not in written and path in lists[order[0]].files)
            if is_current:
                versions.setdefault(path, {})[number] = entry
    if all(each.is_joint for each in lists.values()):
        return versions
    torn = separate.torn(lists, attempt, versions)
    return {path: held for path, held in versions.items() if group_of(path) not in torn}


def _of_other_ranks(member: Member, lists: Lists, versions: dict[str, dict[int, Entry]]) -> set[str]:
    """Where several ranks wrote the same names, each keeps its own state, and must not take another's for it."""
    same = [path for path, held in versions.items() if len({each["by"][1] for each in held.values()}) > 1]
    folders, patterns = {parent_of(path) for path in same if not is_log(path)}, set(map(without_numbers, same))
    foreign = {
        path
        for path, held in versions.items()
        if parent_of(path) in folders and member.number not in held and max(held) < member.size
        # All ranks load the checkpoint that only one of them saves.
        if without_numbers(path) in patterns or not may_be_checkpoint(path)
    }
    # Empty directories serve as markers too.
    empty = {number: {path for path, (_, _, is_empty) in each.folders.items() if is_empty} for number, each in lists.items()}
    own = empty.pop(member.number)
    others = {path for paths in empty.values() for path in paths}
    folders = set(map(parent_of, own & others))
    return foreign | {path for path in others - lists[member.number].folders.keys() if parent_of(path) in folders}


def _share_of(member: Member, path: str, held: dict[int, Entry]) -> dict[str, Entry]:
    """Each rank gets its own version of a file. The lead also gets those whose ranks are gone, under other names."""
    first = next(iter(held.values()))
    contents = {_content_of(entry): entry for entry in held.values()}
    if len(contents) == 1:
        return {path: held.get(member.number, first)}
    # A Ray worker would append to another one's rows, which would then arrive twice.
    is_needed = member.is_per_node or may_be_checkpoint(path)
    own = held.get(member.number, first if is_needed else None)
    share = {} if own is None else {path: own}
    if member.is_lead:
        taken = [*share.values(), *(entry for number, entry in held.items() if number < member.size)]
        for content in contents.keys() - set(map(_content_of, taken)):
            attempt, number = contents[content]["by"]
            share[f"{_EARLIER_RANKS}/{attempt}-{number}/{path}"] = contents[content]
    return share


def _content_of(entry: Entry) -> tuple[int, object]:
    # The first releases saved no checksum.
    return entry["size"], entry.get("crc", entry.get("link", entry.get("key")))
