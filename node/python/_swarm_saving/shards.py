"""Tells whether all members have finished their parts of a numbered checkpoint."""

from __future__ import annotations

from collections.abc import Collection

from _swarm_saving.groups import family_of, group_of, is_begun, is_log
from _swarm_saving.history import File
from _swarm_saving.places import Mark

_MAX_CHECKPOINTS, _MAX_NAMES = 16, 256

# For each checkpoint: the names of one member's files, and whether any of them is new.
Parts = dict[str, tuple[list[str], bool]]


class Shards:
    def __init__(self, restored: dict[str, Mark], has_all_ranks: bool) -> None:
        self._has_all_ranks = has_all_ranks
        # For each family: the names in its last saved checkpoint, and in the one that is being judged.
        self._whole = {family_of(group): set(names) for group, names in _newest(restored).items()}
        self._latest: dict[str | None, set[str]] = {}

    def report(self, files: dict[str, File], changed: Collection[str]) -> Parts:
        newest = _newest({path: file.mark for path, file in files.items()})
        return {group: (names, any(f"{group}/{name}" in changed for name in names)) for group, names in newest.items()}

    def begun(self, reports: list[Parts], has_exited: bool) -> list[str]:
        """The new checkpoints that lack files. The last one of a program may have fewer than the others."""
        new = {group for parts in reports for group, (_, is_new) in parts.items() if is_new}
        names = {group: {name for parts in reports if group in parts for name in parts[group][0]} for group in new}
        families = list(map(family_of, new))
        self._latest = {family_of(group): names[group] for group in new if families.count(family_of(group)) == 1}

        def lacks_files(group: str) -> bool:
            whole = self._whole.get(family_of(group))
            return family_of(group) not in self._latest if whole is None else names[group] < whole

        return [
            group
            for group in new
            if is_begun(group, names[group], self._has_all_ranks) or (not has_exited and lacks_files(group))
        ]

    def accept(self) -> None:
        self._whole.update(self._latest)

    def forget(self) -> None:
        """Called when the job has lost a member, whose shards will not come again."""
        self._whole.clear()


def _newest(marks: dict[str, Mark]) -> dict[str, list[str]]:
    """The names of the files in the newest checkpoint of each family."""
    paths = [path for path in marks if family_of(group_of(path)) and not is_log(path)]
    names: dict[str, list[str]] = {}
    newest: dict[str | None, str] = {}
    for path in sorted(paths, key=lambda each: -marks[each].mtime_ns):
        group = group_of(path)
        if newest.setdefault(family_of(group), group) == group:
            names.setdefault(group, []).append(path[len(group) + 1 :])
    # Files at the top come first, since one of them marks the end.
    return {
        group: sorted(names[group], key=lambda name: (name.count("/"), name))[:_MAX_NAMES]
        for group in list(names)[:_MAX_CHECKPOINTS]
    }
