"""Collects the files that a piece has written, so that the next piece finds its folders as they were sent."""

from __future__ import annotations

import contextlib
import os
import shutil
import stat
import time
from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

from _swarm_files import image, outside
from _swarm_files.changes import changed, is_generated
from _swarm_files.prepared import mark_of as prepared_mark

LAYER = "/changes"
# As many as the result of a job may have.
MAX_FILES = 100_000
MAX_NAMED = 3
# Longer than a tick of the clock that gives files their times.
TICK_S = 0.02


class Written(NamedTuple):
    # Its name among the results.
    name: str
    path: str
    info: os.stat_result

    @property
    def is_hidden_in_home(self) -> bool:
        """Libraries write these at any time, so they must neither restart a loop nor fail it."""
        return self.name.startswith(f"{outside.HOME}/.")


class Workspace:
    """The working directory, `$SWARM_OUTPUT`, the home and `/tmp`."""

    def __init__(self, work: str, sent: str, output: str, subdir: str = "", returns_outside: bool = False) -> None:
        # With `--repository`, the program starts in a subdirectory of the upload.
        self._start, self._work = work, work[: -len(subdir) - 1] if subdir else work
        self._sent, self._output = sent, os.path.realpath(output)
        self._inputs: dict[str, os.stat_result] = {}
        # The log files that stay open between pieces: their inode, and how many bytes earlier pieces have taken.
        self._taken: dict[str, tuple[int, int]] = {}
        # The WORKDIR of the job's image. The image's own files stay when they were changed; this has the ctime of those taken.
        self._workdir = os.environ.get("SWARM_WORKDIR", "")
        self._in_image: dict[str, int | None] = {}
        # The same for files of the job's setup script, whose first content is gone too.
        self._prepared: dict[str, int] = {}
        # What a program wrote before its loop. It stays while the program runs, and only its first piece returns it.
        self._setup: dict[str, os.stat_result] = {}
        self._is_setup_returned = False
        # The files of a failed piece are no results, so the next piece returns these again.
        self._is_setup_in_results = False
        # Folders stay for later pieces, since a loop may have made them before it began. These are no news any more.
        self._folders: set[str] = set()
        # A loss is named once, or it would crowd out other warnings.
        self._has_named_outside = False
        # Outside of a sandbox, the home and /tmp are the host's.
        self._places = outside.of_this_job() if self._output == os.path.realpath(outside.OUTPUT) else None
        self._returns_outside = returns_outside
        # Files there stay, since programs keep their downloads in them. This has the ctime of those taken.
        self._outside: dict[str, int | None] = {}
        self._last_outside: list[str] = []

    @property
    def has_lasting_changes(self) -> bool:
        """Whether a piece has changed a file of the image or of the job's setup, whose first content is gone."""
        return bool(self._prepared) or any(self._in_image.values())

    def place(self, source: str, name: str, is_executable: bool = False, mtime_ns: str | None = None) -> None:
        """Moves an input file to where the program looks for it."""
        # Changes are found under their real paths, so an input in a linked folder would pass for a result.
        folder, base = os.path.split(os.path.join(self._start, name))
        target = os.path.join(os.path.realpath(folder), base)
        os.makedirs(os.path.dirname(target), exist_ok=True)
        self._folders.add(os.path.dirname(target))
        os.replace(source, target)
        if is_executable:
            os.chmod(target, 0o755)
        # Never the present time: the clock of a file system is coarse, and would hide an edit in the next milliseconds.
        mtime = os.stat(target).st_mtime_ns - 2 * 10**9 if mtime_ns is None else int(mtime_ns)
        os.utime(target, ns=(mtime, mtime))
        self._inputs[target] = os.lstat(target)

    def remove_inputs(self) -> None:
        for path in self._inputs:
            if self._is_input(path):
                self._reset(path)
        self._inputs = {}

    def written(self) -> list[Written]:
        """As in a job, `$SWARM_OUTPUT` keeps a name that both folders have, and the other file goes below `work/`."""
        files = list(self._in_output(""))
        names = {file.name for file in files}
        for name, info in changed(self._work, self._sent, LAYER, _raise):
            path = os.path.join(self._work, name)
            if self._is_input(path) or self._prepared.get(path) == info.st_ctime_ns:
                continue
            name = self._name_in_work(path)
            while name in names:
                name = f"work/{name}"
            names.add(name)
            files.append(Written(name, path, info))
        for name, path, info in self._in_workdir():
            while name in names:
                name = f"image/{name}"
            names.add(name)
            files.append(Written(name, path, info))
        for name, path, info in self._in_home_and_tmp() if self._returns_outside else ():
            while name in names:
                name = f"other/{name}"
            files.append(Written(name, path, info))
        return files

    def results(self) -> list[Written]:
        """The written files that no piece has returned yet."""
        return [file for file in self.written() if not (self._is_setup_returned and self._is_setup(file.path))]

    def keep_setup(self) -> None:
        """A loop begins. All its pieces need what the program has prepared, such as an unpacked archive."""
        # Not `file.info`: a file has another inode in the layer than in the overlay.
        self._setup = {file.path: os.lstat(file.path) for file in self.written()}
        self._is_setup_returned = self._is_setup_in_results = False
        if self._setup:
            # Or a quick edit by the first piece would not show.
            time.sleep(TICK_S)

    def note_success(self) -> bool:
        """The piece that was just collected is done. Returns whether its results include the files from before the loop."""
        is_first = not self._is_setup_in_results
        self._is_setup_in_results = True
        return is_first and bool(self._setup)

    def note_failure(self) -> None:
        """The results of the piece that was just collected are dropped, and its next try may not write those that stay."""
        for path in self._last_outside:
            self._outside[path] = None

    def release_setup(self) -> None:
        """The program has ended, and its next start must find the folders as they were sent."""
        if self._is_setup_returned:
            for path in filter(self._is_setup, self._setup):
                self._reset(path)
        self._setup = {}

    def _in_workdir(self) -> Iterator[Written]:
        if not self._workdir:
            return
        from _swarm_files import image

        for name, info in image.changed(self._workdir, root="", onerror=_raise):
            path = os.path.join(self._workdir, name)
            if self._in_image.setdefault(path, None) != info.st_ctime_ns:
                yield Written(name, path, info)

    def resolve(self, path: str) -> str:
        """The upload and the home can also be mounted at their local paths. This gives a file the path that `written` has."""
        folder = os.path.dirname(path)
        while folder.startswith("/") and folder != "/":
            for root in (self._work, *self._outside_folders()):
                with contextlib.suppress(OSError):
                    if os.path.samefile(folder, root):
                        return root + path[len(folder) :]
            folder = os.path.dirname(folder)
        return path

    def unfinished(self, open_files: dict[str, bool]) -> list[str]:
        """The names of those open files that are results. A sent file can look unchanged while its new end is in a buffer."""
        roots = tuple(os.path.join(root, "") for root in (self._work, self._output, self._workdir, *self._outside_folders()) if root)
        inside = [path for path in open_files if path.startswith(roots)]
        if not inside:
            return []
        names = {file.path: file.name for file in self.written() if not file.is_hidden_in_home}
        for path in inside:
            if open_files[path] and os.path.isfile(self._as_sent(path)):
                names.setdefault(path, os.path.relpath(path, self._start))
        return [names[path] for path in inside if path in names]

    def collect(self, folder: str, open_logs: Collection[str], warnings: list[str]) -> dict[str, Any]:
        """Moves all results into `folder`, and lists their files and folders. Of `open_logs`, it copies what is new. Raises OSError."""
        # A file that a piece has changed is that piece's result.
        self._setup = {path: info for path, info in self._setup.items() if path not in open_logs and self._is_setup(path)}
        written = self.results() if self._is_setup_in_results else self.written()
        files: list[dict[str, Any]] = []
        try:
            missing = self._left_in_image()
            self._name_left_behind(warnings)
            if len(written) > MAX_FILES:
                raise OSError(f"it wrote {len(written)} files, and the limit is {MAX_FILES}: pack them into an archive")
            folders = self._folders_of(written)
            # Links go first, while their targets are still there.
            for name, path, info in sorted(written, key=lambda file: not stat.S_ISLNK(file.info.st_mode)):
                kept = os.path.join(folder, f"out-{len(files)}")
                is_log = path in open_logs or path in self._taken
                if stat.S_ISLNK(info.st_mode) and os.path.isfile(path) and os.access(path, os.W_OK):
                    shutil.copy2(path, kept)
                elif not stat.S_ISREG(info.st_mode):
                    warnings.append(f"{name} is not returned: it is neither a file nor a link to a file of the program")
                    continue
                elif path in self._outside and not os.path.lexists(path):
                    # A program that still runs has removed its temporary file.
                    continue
                elif is_log:
                    if not self._copy_new_part(path, info, kept):
                        continue
                else:
                    if not info.st_mode & stat.S_IRUSR:
                        os.chmod(path, stat.S_IMODE(info.st_mode) | stat.S_IRUSR)
                    stays = path in self._outside or path in self._in_image or path in self._setup or prepared_mark(path)
                    (shutil.copy2 if stays else shutil.move)(path, kept)
                now = os.stat(kept)
                files.append({"path": name, "bytes": now.st_size, "mode": now.st_mode & 0o777, "mtimeMs": now.st_mtime_ns // 1000 / 1000})
                if is_log or path in self._setup or path in self._outside:
                    files[-1]["ofWorker"] = True
        finally:
            # Also after an error, or the next piece would return them as its own.
            for file in written:
                if file.path not in open_logs and file.path not in self._setup:
                    self._reset(file.path)
            self._is_setup_returned = True
            self._last_outside = [file.path for file in written if file.path in self._outside]
        if self._last_outside:
            # Or a quick edit by the next piece would not show.
            time.sleep(TICK_S)
        return {"files": files, "folders": folders, "missing": missing}

    def _folders_of(self, written: list[Written]) -> list[dict[str, Any]]:
        """The empty folders that this piece has made, and the parents of all its results."""
        paths: dict[str, str] = {}
        empty = [(f"{name}/", f"{path}/") for name, path in self._new_folders() if _is_empty(path)]
        for name, path in [(file.name, file.path) for file in written] + empty:
            while "/" in name:
                name, path = os.path.dirname(name), os.path.dirname(path)
                paths[name] = path
        return [{"path": name, "mtimeMs": os.stat(path).st_mtime_ns // 1000 / 1000} for name, path in paths.items()]

    def _name_in_work(self, path: str) -> str:
        is_inside = path.startswith(f"{self._start}/")
        return path[len(self._start) + 1 :] if is_inside else f"repository{path[len(self._work) :]}"

    def _left_in_image(self) -> list[str]:
        paths = (f"/{name}" for name, _ in image.changed(self._workdir, "/", root="")) if self._workdir else ()
        returned = tuple(os.path.join(root, "") for root in (self._workdir, *self._outside_folders()))
        if not (elsewhere := sorted(path for path in paths if not path.startswith(returned))):
            return []
        return [
            f"files outside the image's WORKDIR are not returned, such as {', '.join(elsewhere[:MAX_NAMED])}: "
            "write results to the working directory or to $SWARM_OUTPUT"
        ]

    def _name_left_behind(self, warnings: list[str]) -> None:
        if not (self._returns_outside or self._has_named_outside) and (file := next(self._in_home_and_tmp(), None)):
            self._has_named_outside = True
            area, _, name = file.name.partition("/")
            warnings.append(f"files in ~ and /tmp return only if the map runs in place, such as {outside.LABELS[area]}/{name}")

    def _outside_folders(self) -> Collection[str]:
        return self._places.folders.values() if self._places and self._returns_outside else ()

    def _in_home_and_tmp(self) -> Iterator[Written]:
        if self._places is None:
            return
        for area, folder in self._places.folders.items():
            for name, info in self._places.written(area, _raise if self._returns_outside else None):
                path = os.path.join(folder, name)
                if path not in self._in_image and self._outside.setdefault(path, None) != info.st_ctime_ns:
                    yield Written(f"{area}/{name}", path, info)

    def _new_folders(self) -> Iterator[tuple[str, str]]:
        """The names and paths of those that this piece has made. A layer is quicker to search, since it has only what was written."""
        has_layer = os.path.isdir(LAYER) and bool(os.listdir(LAYER))
        places = [(self._output, self._output), (self._work, LAYER if has_layer else self._work)]
        # The root folder also has Swarm's own mount points.
        if self._workdir not in ("", "/"):
            from _swarm_files import image

            places.append((self._workdir, image.LAYER + self._workdir))
        for root, searched in places:
            for parent, folders, _ in os.walk(searched):
                folders[:] = [name for name in folders if not is_generated(os.path.join(parent, name))]
                for folder in folders:
                    name = os.path.relpath(os.path.join(parent, folder), searched)
                    path = os.path.join(root, name)
                    if path not in self._folders and not os.path.isdir(self._as_sent(path)) and not prepared_mark(path):
                        yield self._name_in_work(path) if root == self._work else name, path
                    self._folders.add(path)

    def _copy_new_part(self, path: str, info: os.stat_result, kept: str) -> bool:
        inode, start = self._taken.get(path, (0, 0))
        if inode != info.st_ino or start > info.st_size:
            start = 0
        with open(path, "rb") as source, open(kept, "wb") as target:
            source.seek(start)
            shutil.copyfileobj(source, target)
            self._taken[path] = (info.st_ino, source.tell())
            return source.tell() > start

    def _in_output(self, folder: str) -> Iterator[Written]:
        os.makedirs(self._output, exist_ok=True)
        for entry in list(os.scandir(os.path.join(self._output, folder))):
            if entry.is_dir(follow_symlinks=False):
                yield from self._in_output(f"{folder}{entry.name}/")
            else:
                yield Written(folder + entry.name, entry.path, entry.stat(follow_symlinks=False))

    def _as_sent(self, path: str) -> str:
        return self._sent + path[len(self._work) :] if path.startswith(f"{self._work}/") else ""

    def _reset(self, path: str) -> None:
        self._taken.pop(path, None)
        if path in self._outside:
            with contextlib.suppress(FileNotFoundError):
                self._outside[path] = os.lstat(path).st_ctime_ns
            return
        if prepared_mark(path) and os.path.lexists(path):
            (self._in_image if path in self._in_image else self._prepared)[path] = os.lstat(path).st_ctime_ns
            return
        if path in self._in_image:
            self._reset_in_image(path)
            return
        if os.path.lexists(path):
            os.remove(path)
        sent = self._as_sent(path)
        if prepared_mark(path) is None and (os.path.isfile(sent) or os.path.islink(sent)):
            shutil.copy2(sent, path, follow_symlinks=False)

    def _reset_in_image(self, path: str) -> None:
        from _swarm_files import image

        del self._in_image[path]
        if not os.path.lexists(path):
            return
        aside = os.path.join(os.path.dirname(path), ".swarm-aside")
        os.rename(path, aside)
        # The overlay leaves a whiteout if the image has this file. Its first content cannot be had from here.
        if os.path.lexists(image.LAYER + path):
            os.rename(aside, path)
            self._in_image[path] = os.lstat(path).st_ctime_ns
        else:
            os.remove(aside)

    def _is_input(self, path: str) -> bool:
        return _is_unchanged(path, self._inputs.get(path))

    def _is_setup(self, path: str) -> bool:
        return _is_unchanged(path, self._setup.get(path))


def _is_unchanged(path: str, before: os.stat_result | None) -> bool:
    if before is None or not os.path.lexists(path):
        return False
    now = os.lstat(path)
    return (now.st_ino, now.st_size, now.st_mtime_ns) == (before.st_ino, before.st_size, before.st_mtime_ns)


def _is_empty(folder: str) -> bool:
    return not (os.path.islink(folder) or os.path.ismount(folder)) and os.access(folder, os.R_OK) and not os.listdir(folder)


def _raise(error: OSError) -> None:
    raise error
