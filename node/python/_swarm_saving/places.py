"""The directories that are backed up. A path in a backup begins with the name of its area, as in `work/out/model.pt`."""

from __future__ import annotations

import contextlib
import os
import stat
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from _swarm_files import changes, image, outside, prepared, ray_results, volumes
from _swarm_files.aliases import Aliases
from _swarm_files.placeholders import is_placeholder
from _swarm_root import ROOT, WORK
from _swarm_saving.closes import Closes


class Mark(NamedTuple):
    """Tells a file from a changed one without reading it."""

    size: int
    mtime_ns: int
    mode: int
    ctime_ns: int
    # See `Closes`.
    closes: int = 0


def mark_of(info: os.stat_result, closes: int = 0) -> Mark:
    return Mark(info.st_size, info.st_mtime_ns, info.st_mode, info.st_ctime_ns, closes)


class Folder(NamedTuple):
    mtime_ns: int
    mode: int
    is_empty: bool


class Scan(NamedTuple):
    # The files and links that were written.
    marks: dict[str, Mark]
    # The uploads that are gone. A directory stands for everything in it.
    deleted: list[str]
    # The parents of those files, and the empty directories that were made.
    folders: dict[str, Folder] | None = None
    # For each name of a file with several, the first of them.
    twins: dict[str, str] | None = None
    # Of the uploaded files and directories that have only got another mode.
    modes: dict[str, int] | None = None

    @property
    def empty_folders(self) -> set[str]:
        return {path for path, folder in (self.folders or {}).items() if folder.is_empty}


class Places:
    def __init__(
        self,
        work: str = WORK,
        output: str = "",
        sent: str = changes.SENT,
        layer: str = changes.LAYER,
        workdir: str = "",
        home: str = "",
        subdir: str = "",
        has_ray_results: bool = True,
        project_path: str = "",
        returns_outside: bool = False,
        tmp: str = f"{ROOT}/tmp",
    ) -> None:
        """`workdir` is the WORKDIR of the job's image. With a `subdir`, that is `work`, and the rest is `repository`."""
        output = output or os.environ["SWARM_OUTPUT"]
        self._work, self._sent, self._layer, self._workdir, self._subdir = work, sent, layer, workdir, subdir
        # A directory on the job's disk that is not backed up.
        self.scratch = os.path.dirname(output)
        self._areas = {"work": work, "output": output}
        if subdir:
            self._areas.update(work=os.path.join(work, subdir), repository=work)
        if workdir:
            self._areas["image"] = os.path.normpath(image.ROOT + workdir)
        self._aliases = Aliases(output, work, workdir, home, project_path)
        prepared.add_names(self._aliases.resolve)
        if has_ray_results and (experiments := ray_results.folder(output, work, workdir, home, self._aliases)):
            self._areas[ray_results.NAME] = experiments
        self._outside = None
        if returns_outside:
            self._outside = outside.Outside(output, work, tmp, workdir, home, self._aliases, is_in_place=True)
            self._areas.update(self._outside.folders)
        # Links in /proc name the files of programs in an image by their paths in the sandbox.
        roots = ("", image.ROOT) if workdir else ("",)
        prefixes = {f"{root}{os.path.realpath(place)}/": area for area, place in self._areas.items() for root in roots}
        # The longest comes first, since an area may lie in another.
        self._prefixes = dict(sorted(prefixes.items(), key=lambda item: -len(item[0])))
        self.closes = Closes()
        # Volumes are mounted before the saver starts.
        self._mounted = tuple(f"{place}/" for place in volumes.mount_points())

    def place_of(self, path: str) -> str:
        area, _, rest = path.partition("/")
        return os.path.join(self._areas[area], rest)

    def path_of(self, place: str) -> str | None:
        place = self._aliases.resolve(place)
        found = (
            f"{area}/{place[len(prefix) :]}" for prefix, area in self._prefixes.items() if place.startswith(prefix)
        )
        return next(found, None)

    def is_here(self, path: str) -> bool:
        """False for volumes, and for `~/ray_results`, which only the lead backs up."""
        return path.partition("/")[0] in self._areas and not f"{self.place_of(path)}/".startswith(self._mounted)

    def scan(self) -> Scan:
        """Raises FileNotFoundError if the program deletes an uploaded directory meanwhile."""
        deleted = changes.deleted(self._work, self._sent, is_complete=True) if os.path.isdir(self._sent) else []
        skipped: dict[str, os.stat_result] = {}
        written = dict(self._written(skipped))
        twins = _twins({**skipped, **written})
        # An upload that has only got another name is saved too, so that both names return as one file.
        written.update({path: skipped[path] for path in twins.keys() & skipped.keys()})
        self._watch(written)
        marks = {path: mark_of(info, self.closes.of(info)) for path, info in written.items()}
        modes = {path: stat.S_IMODE(info.st_mode) for path, info in skipped.items() if self._is_upload(path, info)}
        return Scan(marks, list(map(self._in_work, deleted)), self._folders(marks, list(skipped)), twins, modes or None)

    def _is_upload(self, path: str, info: os.stat_result) -> bool:
        area, _, name = path.partition("/")
        sent = os.path.join(self._sent, self._subdir if area == "work" else "", name)
        return area in ("work", "repository") and not stat.S_ISLNK(info.st_mode) and os.path.lexists(sent)

    def _watch(self, written: dict[str, os.stat_result]) -> None:
        for path, info in {parent_of(path): (path, info) for path, info in written.items()}.values():
            if self.closes.is_needed(self.place_of(path), info):
                self.closes.watch(os.path.dirname(self.place_of(path)))
        self.closes.update()

    def _folders(self, marks: dict[str, Mark], made: list[str]) -> dict[str, Folder]:
        empty = {path for path in made if _is_empty(self.place_of(path))}
        folders: dict[str, Folder] = {}
        for path in (empty | folders_above({*empty, *marks})) - self._areas.keys():
            with contextlib.suppress(OSError):
                info = os.lstat(self.place_of(path))
                folders[path] = Folder(info.st_mtime_ns, stat.S_IMODE(info.st_mode) & ~stat.S_ISVTX, path in empty)
        return dict(sorted(folders.items()))

    def marks_of(self, paths: set[str]) -> dict[str, Mark]:
        """The current marks of those files that still exist."""
        marks = {}
        self.closes.update()
        for path in paths:
            with contextlib.suppress(OSError):
                info = os.lstat(self.place_of(path))
                marks[path] = mark_of(info, self.closes.of(info))
        return marks

    def _in_work(self, name: str) -> str:
        prefix = self._subdir and f"{self._subdir}/"
        return f"work/{name[len(prefix) :]}" if name.startswith(prefix) else f"repository/{name}"

    def _written(self, skipped: dict[str, os.stat_result]) -> Iterator[tuple[str, os.stat_result]]:
        """Adds to `skipped` what else is new or differs from the upload, such as a directory."""
        for name, info in changes.changed(
            self._work, self._sent, self._layer, onskip=lambda name, info: skipped.update({self._in_work(name): info})
        ):
            yield self._in_work(name), info
        for area in self._areas.keys() - {"work", "repository"}:
            for name, info in self._written_in(area):
                if stat.S_ISDIR(info.st_mode):
                    skipped[f"{area}/{name}"] = info
                else:
                    yield f"{area}/{name}", info

    def _written_in(self, area: str) -> Iterator[tuple[str, os.stat_result]]:
        if self._outside and area in self._outside.folders:
            others: dict[str, os.stat_result] = {}
            yield from self._outside.written(area, is_skipped=lambda path: path == ".cache", onskip=others.__setitem__)
            # The sandbox has made `$TMPDIR`, and the directories that lead to its mounts.
            for name, info in others.items():
                if stat.S_ISDIR(info.st_mode) and name != outside.TMPDIR and _is_empty(self.place_of(f"{area}/{name}")):
                    yield name, info
        else:
            yield from image.changed(self._workdir) if area == "image" else _all_below(self._areas[area])


def parent_of(path: str) -> str:
    return path.rpartition("/")[0]


def folders_above(paths: Iterable[str]) -> set[str]:
    """All directories that lead to these paths, including their areas."""
    folders: set[str] = set()
    for path in paths:
        while (path := parent_of(path)) and path not in folders:
            folders.add(path)
    return folders


def _twins(found: dict[str, os.stat_result]) -> dict[str, str]:
    names: dict[tuple[int, int], list[str]] = {}
    for path, info in found.items():
        if info.st_nlink > 1 and stat.S_ISREG(info.st_mode):
            names.setdefault((info.st_dev, info.st_ino), []).append(path)
    return {path: paths[0] for paths in map(sorted, names.values()) if len(paths) > 1 for path in paths}


def _all_below(root: str) -> Iterator[tuple[str, os.stat_result]]:
    for folder, folders, names in os.walk(root):
        # Symlinks to directories are among the folders.
        for name in names + folders:
            place = f"{folder}/{name}"
            with contextlib.suppress(FileNotFoundError):
                info = os.lstat(place)
                if is_placeholder(info):
                    continue
                # Reading a pipe would block all further saving.
                if stat.S_ISREG(info.st_mode) or stat.S_ISLNK(info.st_mode) or stat.S_ISDIR(info.st_mode):
                    yield place[len(root) + 1 :], info


def _is_empty(place: str) -> bool:
    try:
        with os.scandir(place) as entries:
            return next(entries, None) is None
    except OSError:
        return False


def shown(path: str) -> str:
    """A path as the program knows it: `out/model.pt` or `$SWARM_OUTPUT/model.pt`."""
    path = os.fsencode(path).decode(errors="backslashreplace")
    area, _, rest = path.partition("/")
    if area in outside.LABELS:
        return f"{outside.LABELS[area]}/{rest}"
    return {"output": f"$SWARM_OUTPUT/{rest}", ray_results.NAME: f"~/{path}", "repository": path}.get(area, rest)
