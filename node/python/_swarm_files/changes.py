"""Finds what a job has made or changed in its working directory.

`/work` begins with the files that were sent with the job. On most hosts it is an overlay, so that its upper layer has all
that was written. On others it is a copy, which is compared with what was sent.
"""

import functools
import os
import stat
import subprocess

from _swarm_files import prepared, volumes
from _swarm_files.placeholders import is_placeholder
from _swarm_root import ROOT, WORK

# What was sent, and the upper layer.
SENT, LAYER = f"{ROOT}/sent", f"{ROOT}/changes"

# Python's compiled files, and the state of a map's worker.
_GENERATED = ("__pycache__", ".swarm-map")
_VIRTUALENV_MARKERS = ("pyvenv.cfg", "conda-meta")
_CACHES = (".cache", ".ipynb_checkpoints")
# The sign of a cache, which many programs put into theirs: https://bford.info/cachedir/
_TAG, _SIGNATURE = "CACHEDIR.TAG", b"Signature: 8a477f597d28d172789f06886806bc55"
# Where `/work` is a copy, this lists its folders as they were then, with their inode numbers.
_COPIED = f"{ROOT}/ray/.work-copied"
_NAMES_PER_CALL = 1000
_GIT_INDEX = ".git/index"
_PACKAGE_INDEX = b"http://127.0.0.1:20080/pypi/"
_LOCK_CHANGED = "uv locked other packages, from the provider's index; run `uv lock` on your machine"


def changed(work=WORK, sent=SENT, layer=LAYER, onerror=None, onskip=None, is_skipped=None, stays=None):
    """Yields the path below `work` and the `lstat` of each file and link that was made or written to.

    It leaves out mounts, build products, placeholders, sockets, deletions, folders, and files that have only got another mode.
    It enters no folder that `stays`, which by default is one that `is_generated`.
    `onerror` gets the `OSError` of each folder that cannot be read, and of a lock that is lost. `onskip` gets the path and
    `lstat` of the rest of what differs from `sent`, except for deletions.
    Paths for which `is_skipped` is true are not looked at.
    """
    is_layer = _has_layer(layer)
    stays = stays or is_generated
    mounted = volumes.mount_points()
    is_mounted = is_layer and os.path.ismount(layer) and os.path.isdir(sent)
    # Each folder, the `lstat` of the uploaded one with its name, and whether the layer has all of its changes.
    folders = [("", _lstat(sent), is_layer)]
    while folders:
        folder, sent_folder, in_layer = folders.pop()
        try:
            entries = _list(os.path.join(layer if in_layer else work, folder), os.path.join(work, folder))
        except FileNotFoundError:
            continue
        except OSError as error:
            if onerror is not None:
                onerror(error)
            continue
        for entry in entries:
            path = folder + entry.name
            if (mounted and os.path.join(work, path) in mounted) or (is_skipped is not None and is_skipped(path)):
                continue
            try:
                info = entry.stat(follow_symlinks=False)
                if is_mounted and in_layer and info.st_nlink > 1 and stat.S_ISREG(info.st_mode):
                    # Another name may be found through the overlay, which is another device.
                    info = os.lstat(os.path.join(work, path))
                is_foreign = is_placeholder(info) or prepared.is_unchanged(os.path.join(work, path), info)
                if is_foreign and not stat.S_ISDIR(info.st_mode):
                    continue
                before = _lstat(os.path.join(sent, path)) if sent_folder is not None else None
                if before is not None and stat.S_IFMT(before.st_mode) != stat.S_IFMT(info.st_mode):
                    before = None
                if stat.S_ISDIR(info.st_mode):
                    if not stays(os.path.join(work, path)):
                        is_moved = in_layer and is_mounted and _is_moved(os.path.join(work, path), before)
                        folders.append((path + "/", before, in_layer and not is_moved))
                elif stat.S_ISREG(info.st_mode) or stat.S_ISLNK(info.st_mode):
                    if before is None or not _is_same(entry.path, info, os.path.join(sent, path), before):
                        is_git_noise = path == _GIT_INDEX and before is not None and _is_only_git_change(work, sent, layer)
                        if _is_providers_lock(entry):
                            if onerror is not None and before is not None and _pins(entry.path) != _pins(f"{sent}/{path}"):
                                onerror(OSError(0, _LOCK_CHANGED, path))
                        elif not is_git_noise:
                            yield path, info
                        continue
                elif stat.S_ISCHR(info.st_mode):
                    # An overlay marks a deleted file in this way.
                    continue
                if onskip is not None and not is_foreign and (before is None or _has_other_attributes(info, before)):
                    onskip(path, info)
            except FileNotFoundError:
                # The program has deleted it meanwhile.
                continue


def deleted(work=WORK, sent=SENT, is_complete=False):
    """Yields the uploaded paths that are gone. A folder stands for everything in it, unless `is_complete`.

    A complete list also has each file that has become a folder, and the reverse.
    """
    folders = [""]
    while folders:
        folder = folders.pop()
        # One listing is much faster than an `lstat` of each file through the overlay.
        place = os.path.join(work, folder)
        listing = os.scandir(place) if os.access(place, os.R_OK) else ()
        files = {each.name for each in listing if not each.is_dir(follow_symlinks=False)}
        for entry in sorted(os.scandir(os.path.join(sent, folder)), key=lambda each: each.name):
            if entry.name in files and not entry.is_dir(follow_symlinks=False):
                continue
            now = _lstat(os.path.join(work, folder, entry.name))
            if now is None:
                if prepared.mark_of(os.path.join(work, folder, entry.name)) == []:
                    continue
                yield folder + entry.name
            elif is_complete and stat.S_ISDIR(now.st_mode) != entry.is_dir(follow_symlinks=False):
                yield folder + entry.name
            if not entry.is_dir(follow_symlinks=False):
                continue
            if now is not None and stat.S_ISDIR(now.st_mode):
                folders.append(f"{folder}{entry.name}/")
            elif is_complete:
                for parent, subfolders, names in os.walk(entry.path):
                    yield from (os.path.join(parent, name)[len(sent) + 1 :] for name in sorted(subfolders + names))


def appended_after(path: str, info: os.stat_result, sent: str) -> int:
    """The size of the uploaded file if the program has only added to its end, and otherwise 0."""
    before = _lstat(sent)
    if before is None or not stat.S_ISREG(before.st_mode) or not 0 < before.st_size < info.st_size:
        return 0
    # It compares only as much as the first file has.
    return before.st_size if _have_same_content(sent, path, (info.st_ino, info.st_ctime_ns)) else 0


def remade(work: str = WORK, sent: str = SENT, layer: str = LAYER) -> "list[str]":
    """The uploaded folders that the program has moved or removed, and then made anew."""
    touched: dict[str, int] = {}
    # The path of each uploaded folder, by the number that it had when the program began.
    uploaded: dict[int, str] = {}
    folders = [""]
    for folder in folders:
        for entry in (each for each in os.scandir(os.path.join(sent, folder)) if each.is_dir(follow_symlinks=False)):
            path, before = folder + entry.name, entry.stat()
            uploaded[before.st_ino] = path
            now = _lstat(os.path.join(work, path))
            if now is not None and stat.S_ISDIR(now.st_mode):
                folders.append(f"{path}/")
                if now.st_mtime_ns != before.st_mtime_ns:
                    touched[path] = now.st_ino
    mark = _lstat(_COPIED)
    if os.path.ismount(layer):
        # An overlay shows the number of the uploaded folder for as long as it is that folder.
        new = {path for path in touched if touched[path] == getattr(_lstat(os.path.join(layer, path)), "st_ino", None)}
    elif mark is not None:
        with open(_COPIED, "rb") as file:
            rows = [row.partition(b" ") for row in file.read().split(b"\0") if row]
        uploaded = {int(number): os.fsdecode(path) for number, _, path in rows}
        # A new folder often gets the number of the one that was just removed.
        new = {path for path, born in zip(touched, _birth_times(work, list(touched))) if born > mark.st_mtime}
    else:
        return []
    return [path for path in touched if path in new or uploaded.get(touched[path], path) != path]


def _birth_times(folder: str, paths: "list[str]") -> "list[float]":
    """Python has no `statx`. A time is 0 on a file system that keeps none."""
    times: list[float] = []
    for at in range(0, len(paths), _NAMES_PER_CALL):
        names = paths[at : at + _NAMES_PER_CALL]
        command = ["/usr/bin/stat", "--format=%.9W", "--", *names]
        output = subprocess.run(command, cwd=folder, env={}, stdout=subprocess.PIPE, check=False).stdout.split()
        times += map(float, output) if len(output) == len(names) else [0.0] * len(names)
    return times


def mark_built():
    """Marks all changes so far as build products. One that the program writes again is a result."""
    found = {}
    found.update(list(changed(onskip=found.__setitem__)))
    prepared.record({os.path.join(WORK, path): prepared.mark(info) for path, info in found.items()}, [])


def is_generated(folder):
    """Whether a folder works only on the machine that made it."""
    return os.path.basename(folder) in _GENERATED or any(os.path.exists(f"{folder}/{name}") for name in _VIRTUALENV_MARKERS)


def is_cache(folder):
    return os.path.basename(folder) in _CACHES or is_generated(folder) or _is_tagged(folder)


def _is_providers_lock(entry):
    """Whether uv has written the provider's package index into a lock, which then works only in a job."""
    if entry.name != "uv.lock" or not entry.is_file(follow_symlinks=False) or not os.access(entry.path, os.R_OK):
        return False
    with open(entry.path, "rb") as lock:
        return _PACKAGE_INDEX in lock.read(1 << 20)


def _pins(lock: str) -> "list[bytes]":
    with open(lock, "rb") as lines:
        return [line.strip() for line in lines if line.startswith((b"name = ", b"version = "))]


def _is_only_git_change(work, sent, layer):
    """Even `git status` rewrites the uploaded index, so it is a result only together with a commit or a staged file."""
    found = changed(*(os.path.join(folder, ".git") for folder in (work, sent, layer)))
    return all(path == "index" for path, _ in found)


def _is_moved(folder, before):
    """A renamed folder is empty in the layer: the overlay still takes its files from the upload."""
    return before is None or os.lstat(folder).st_ino != before.st_ino


def _has_other_attributes(info, before):
    return info.st_mode != before.st_mode or (stat.S_ISREG(info.st_mode) and info.st_nlink > before.st_nlink)


def _has_layer(layer):
    """Whether all changes are in `layer`. It is empty if there are none, and also if `work` is a copy."""
    try:
        with os.scandir(layer) as entries:
            return next(entries, None) is not None or os.path.ismount(layer)
    except OSError:
        return False


def _list(folder, in_work):
    # A program may have taken away its own right to read what it wrote.
    if not os.access(folder, os.R_OK | os.X_OK):
        os.chmod(in_work, stat.S_IMODE(os.lstat(in_work).st_mode) | 0o500)
    return list(os.scandir(folder))


def _lstat(path):
    try:
        return os.lstat(path)
    except (FileNotFoundError, NotADirectoryError):
        return None


def _is_tagged(folder):
    try:
        with open(os.open(os.path.join(folder, _TAG), os.O_RDONLY | os.O_NONBLOCK), "rb") as tag:
            return tag.read(len(_SIGNATURE)) == _SIGNATURE
    except OSError:
        return False


def _is_same(path, info, path_before, before):
    """A file that was written again counts as changed, even with the same content: it is a result of this run."""
    if stat.S_ISLNK(info.st_mode):
        return os.readlink(path) == os.readlink(path_before)
    if (info.st_size, info.st_mtime_ns) != (before.st_size, before.st_mtime_ns):
        return False
    # Programs can set the time back, but not the ctime.
    version = (info.st_ino, info.st_ctime_ns)
    return version == (before.st_ino, before.st_ctime_ns) or _have_same_content(path, path_before, version)


@functools.lru_cache(maxsize=None)  # noqa: UP033, since images may have Python 3.8
def _have_same_content(path, other, _version):
    """Not `filecmp`, whose cache takes a file with the same size and time for unchanged."""
    try:
        with open(path, "rb") as one, open(other, "rb") as two:
            return all(block == two.read(len(block)) for block in iter(lambda: one.read(1 << 20), b""))
    except PermissionError:
        return False
