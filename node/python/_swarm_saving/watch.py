"""Watches the folders of a program, and tells which of its files can be saved now."""

import os
import stat
import time

from _swarm_files import image, volumes
from _swarm_files.changes import changed
from _swarm_saving.groups import family_of, group_of, is_begun, is_checkpoint, is_log
from _swarm_saving.remote_writes import RemoteWrites, open_in_servers
from _swarm_saving.restore import mark_of

# Files have to stay as they are for this long. A program closes one file of a checkpoint before it opens the next.
_CALM_S = 0.5
# After this time a folder that is never at rest is saved without what moves in it, and so is a file whose writer died.
_PATIENCE_S = 60
# A larger file that stays open is no log but something that takes long to write.
_LOG_MOST_BYTES = 64 << 20
_LOG_EVERY_S = 30
# A small file that has been open for this long is no part of a checkpoint that is being written.
_LINGER_S = 10
# A file is hot once it was rewritten so often, each time within so many seconds.
_HOT_CHANGES, _HOT_S = 3, 5
# A group that has not been calm for this long gets a snapshot, if only hot files and small ones change in it.
_RESTLESS_S = 2
SMALL_BYTES = 16 << 20
_WRITES = os.O_WRONLY | os.O_RDWR


class Watch:
    """`places` has the folders by the names that they have in the storage. `sent` and `layer`: see `changed`.

    `workdir` is the WORKDIR of the job's image, if it has one. With a `subdir`, that is `work`, and the rest is `repository`.
    """

    def __init__(self, places, sent, layer, workdir="", subdir=""):
        self.places, self.sent, self.layer, self.workdir = places, sent, layer, workdir
        if workdir:
            self.places = {**places, "image": os.path.normpath(image.ROOT + workdir)}
        self._subdir = subdir
        if subdir:
            self.places = {**self.places, "work": os.path.join(places["work"], subdir), "repository": places["work"]}
        # Groups that are ready only for a snapshot.
        self.restless = set()
        # Small files that their writers do not close.
        self.lingering = set()
        # Of each file: its mark, whether it was open, how often it was rewritten lately, and when it last changed.
        self._history = {}
        self._open_since = {}
        # Of each family of numbered checkpoints: when the latest were deleted before they could be saved.
        self._missed = {}
        self._looked_ns = 0
        # All files that are worth saving, by group, each with its mark.
        self.groups = {}
        # The first path that was not UTF-8, which the list of saved files cannot hold.
        self.misnamed = ""
        # Files that are open for writing, with the processes that write them.
        self.opened = {}
        # How long the last look took on a core.
        self.looked_s = 0
        # How each group looks, and since when. Since when it differs from what is saved.
        self._calm, self._waiting = {}, {}
        # The processes that were last seen to write a file.
        self._writers = {}
        self._remote = RemoteWrites()
        # Shared directories are mounted before the saver starts.
        self._mounted = tuple(f"{place}/" for place in volumes.shared_points())
        # A sandbox without /work shares nothing, and may see an sftp-server of the host.
        self.may_serve = places.get("work") == "/work"

    def place_of(self, path):
        area, _, rest = path.partition("/")
        return os.path.join(self.places[area], rest)

    def without_mounted(self, files: dict) -> dict:
        """Leaves out the files of shared directories that the lead holds, and restores."""
        return {path: entry for path, entry in files.items() if not f"{self.place_of(path)}/".startswith(self._mounted)}

    def look(self, is_saved, now, is_last, is_urgent=False, has_failed=False):
        """Returns the groups that differ from what is saved, and those of them that can be saved now.

        `is_saved` is asked for each group with its files. With `is_last` the program has ended by itself, and nothing is
        waited for. With `is_urgent` it is about to be stopped.
        """
        began = time.process_time()
        self._looked_ns = time.time_ns()
        self.groups = self._find()
        waiting = [group for group, files in self.groups.items() if not is_saved(group, files)]
        self._note_missed(now)
        self._waiting = {group: self._waiting.get(group, now) for group in waiting}
        self.opened = self._find_open() if waiting else {}
        others = ((path, self.place_of(path)) for group in waiting for path in self.groups[group] if path not in self.opened)
        remote = open_in_servers(others) if waiting and self.may_serve else {}
        self.opened.update(remote)
        self._remember(now)
        self._calm = {group: self._since(group, now) for group in waiting}
        self.restless = {group for group in waiting if not is_last and self._is_restless(group, now, is_urgent)}
        fleeting = {family_of(group): group for group in waiting if not is_last and self._is_fleeting(group, now)}
        self.restless |= set(fleeting.values())
        ready = [group for group in waiting if group in self.restless or self._is_ready(group, now, is_last, is_urgent)]
        self._remote.note(remote, now, is_stopping=is_urgent or is_last)
        if has_failed or not is_last:
            doubtful = set(map(group_of, self._remote.doubtful()))
            if not self._remote.is_stopping:
                # A directory that is written all the time would never be saved.
                doubtful = {group for group in doubtful - self.restless if now - self._waiting.get(group, now) < _PATIENCE_S}
            ready = [group for group in ready if is_log(group) or group not in doubtful]
        self.looked_s = time.process_time() - began
        return waiting, ready

    def forget(self, group, files):
        """Called when a group was saved: who wrote its files before does not matter any more, unless they write again."""
        self._waiting.pop(group, None)
        for path in files:
            self._open_since.pop(path, None)
            if not self.is_hot(path) or self.is_torn(path):
                self._writers.pop(path, None)

    def kept_open(self, now, is_urgent):
        """The files that have been open for writing for long, or are open before a stop, with their marks.

        Logs are saved all the same.
        """
        return {
            path: self._history[path][0]
            for path, since in self._open_since.items()
            if not is_log(path) and (is_urgent or path in self.lingering or now - since >= _PATIENCE_S)
        }

    def holds_up_group(self, path):
        """Whether the files beside an open one wait for it, because it may be a part of their checkpoint."""
        return self._history[path][0][0] > _LOG_MOST_BYTES or is_checkpoint(group_of(path))

    def is_hot(self, path):
        return path in self._history and self._history[path][2] >= _HOT_CHANGES

    def heat(self, path):
        """Called for a file that changed while it was uploaded."""
        if path in self._history:
            mark, was_open, _, at = self._history[path]
            self._history[path] = (mark, was_open, _HOT_CHANGES, at)

    def awaits_members(self, group: str, saved: dict, now: float, is_finished: bool) -> bool:
        """Whether other members seem not to have finished their part of a group in a shared directory."""
        is_patient = self._remote.is_stopping or now - self._waiting.get(group, now) < _PATIENCE_S
        is_watched = self.may_serve and not is_log(group) and group not in self.restless
        return is_watched and is_patient and self._remote.looks_cut(group, self.groups[group], saved, is_finished)

    def is_torn(self, path):
        """Whoever was killed while it wrote has left half a file."""
        return path in self._writers and not any(map(_is_running, self._writers[path]))

    def find_again(self, group):
        """The files of a group as they are now. Quicker than `look`, since it reads only the group's folders.

        For a numbered checkpoint these are all of its family, since the next one may have replaced it.
        """
        if family_of(group) is not None:
            return self._find_family(group)
        known, files = self.groups[group], {}
        for folder in {path.rpartition("/")[0] for path in known}:
            try:
                names = os.listdir(self.place_of(folder))
            except FileNotFoundError:
                continue
            for path in self.without_mounted({f"{folder}/{name}": None for name in names}):
                try:
                    info = os.lstat(self.place_of(path))
                except FileNotFoundError:
                    continue
                is_new = stat.S_ISREG(info.st_mode) and info.st_ctime_ns >= self._looked_ns
                if path in known or (is_new and _is_text(path) and group_of(path) == group):
                    files[path] = mark_of(info)
        return files

    def _find_family(self, group):
        parent, family = group.rpartition("/")[0], family_of(group)
        names = [f"{parent}/{name}" for name in os.listdir(self.place_of(parent))]
        names = self.without_mounted(dict.fromkeys(names))
        found = {
            f"{other}/{path}": mark_of(info)
            for other in names
            if family_of(other) == family
            for path, info in _all_below(self.place_of(other))
        }
        return {
            path: mark
            for path, mark in found.items()
            if _is_text(path) and not is_log(path) and (path in self._history or mark[3] >= self._looked_ns)
        }

    def _note_missed(self, now):
        for group, since in self._waiting.items():
            if group not in self.groups and now - since <= _HOT_S and family_of(group) is not None:
                self._missed[family_of(group)] = [*self._missed.get(family_of(group), [])[1 - _HOT_CHANGES :], now]

    def _is_fleeting(self, group, now):
        """Whether this is one of many small checkpoints that the program deletes too soon for the usual way."""
        missed = self._missed.get(family_of(group), [])
        is_small = all(mark[0] <= SMALL_BYTES for mark in self.groups[group].values())
        return len(missed) == _HOT_CHANGES and now - missed[-1] <= _PATIENCE_S and is_small

    def _remember(self, now):
        history = {}
        for files in self.groups.values():
            for path, mark in files.items():
                is_open = path in self.opened
                before, was_open, count, at = self._history.get(path, (mark, is_open, 0, now))
                if mark != before:
                    # A large file grows for a while, and is still written only once.
                    count, at = count + (not is_open or mark[0] <= before[0]), now
                    if not was_open and self.is_torn(path):
                        # Another process has written it anew.
                        del self._writers[path]
                history[path] = (mark, is_open, count if now - at <= _HOT_S else 0, at)
        self._history = history
        self._writers.update(self.opened)
        self._open_since = {path: self._open_since.get(path, now) for path in self.opened if path in history}
        self.lingering = {
            path for path, since in self._open_since.items() if now - since >= _LINGER_S and not self.holds_up_group(path)
        }

    def _find(self):
        groups = {}
        for area, place in self.places.items():
            for path, info in self._written(area, place):
                path = f"{area}/{path}"
                if _is_text(path):
                    groups.setdefault(group_of(path), {})[path] = mark_of(info)
                else:
                    self.misnamed = self.misnamed or os.fsencode(path).decode(errors="backslashreplace")
        return groups

    def _written(self, area, place):
        if area == "image":
            return image.changed(self.workdir)
        if self._subdir and area in ("work", "repository"):
            prefix, is_work = self._subdir + "/", area == "work"
            found = changed(self.places["repository"], self.sent, self.layer)
            return ((path.removeprefix(prefix), info) for path, info in found if path.startswith(prefix) == is_work)
        return changed(place, self.sent, self.layer) if area == "work" else _all_below(place)

    def _since(self, group, now):
        looked, since = self._calm.get(group, (None, now))
        files = {path: mark for path, mark in self.groups[group].items() if path not in self.lingering}
        return (looked, since) if looked == files else (files, now)

    def _find_open(self):
        # Links in /proc name the files of programs in an image by their paths in the sandbox.
        roots = ("", image.ROOT) if self.workdir else ("",)
        folders = {root + place: area for area, place in self.places.items() for root in roots}
        return {
            f"{area}/{os.path.relpath(file, folder)}": processes
            for file, processes in _open_for_writing(folders).items()
            for folder, area in folders.items()
            if file.startswith(f"{folder}/")
        }

    def _is_restless(self, group, now, is_urgent):
        files = self.groups[group]
        if is_log(group) or is_begun(group, files):
            return False
        moving = [path for path in files if path in self.opened or now - self._history[path][3] < _CALM_S]
        cold = [path for path in moving if not self.is_hot(path)]
        if not cold:
            return any(map(self.is_hot, files))
        if is_checkpoint(group) or not (is_urgent or now - self._waiting[group] >= _RESTLESS_S):
            return False
        if all(path in self.lingering for path in moving):
            return any(map(self.is_hot, files))
        # An open file that is not hot may be the beginning of a large one.
        return all(
            path in self.lingering or (files[path][0] <= SMALL_BYTES and (is_urgent or path not in self.opened))
            for path in cold
        )

    def _is_ready(self, group, now, is_last, is_urgent):
        files = self.groups[group]
        waited_s = now - self._waiting[group]
        if is_log(group):
            return is_last or is_urgent or waited_s >= _LOG_EVERY_S
        busy = [path for path in files if path in self.opened]
        if is_last:
            return not is_begun(group, files) and not (busy and is_checkpoint(group))
        if waited_s >= _PATIENCE_S and all(files[path][0] <= _LOG_MOST_BYTES for path in busy):
            return not (busy and is_checkpoint(group))
        is_calm = now - self._calm[group][1] >= _CALM_S
        is_busy = any(path not in self.lingering for path in busy)
        return is_calm and not is_busy and not any(map(self.is_torn, files)) and not is_begun(group, files)


def _all_below(root):
    for folder, folders, names in os.walk(root):
        # Symlinks to directories are among the folders.
        for name in names + folders:
            path = os.path.join(folder, name)
            try:
                info = os.lstat(path)
            except FileNotFoundError:
                continue
            # Reading a pipe would block all further saving.
            if stat.S_ISREG(info.st_mode) or stat.S_ISLNK(info.st_mode):
                yield os.path.relpath(path, root), info


def _is_text(path):
    try:
        path.encode()
        return True
    except UnicodeEncodeError:
        return False


def _open_for_writing(folders):
    """The files below `folders` that a process has open for writing, each with the ids of those processes."""
    found = {}
    prefixes = tuple(f"{folder}/" for folder in folders)
    own = str(os.getpid())
    for pid in os.listdir("/proc"):
        if not pid.isdigit() or pid == own:
            continue
        try:
            descriptors = os.listdir(f"/proc/{pid}/fd")
        except OSError:
            continue
        for descriptor in descriptors:
            try:
                path = os.readlink(f"/proc/{pid}/fd/{descriptor}")
                if path.startswith(prefixes) and _flags(pid, descriptor) & _WRITES:
                    found.setdefault(path, set()).add(pid)
            except OSError:
                # It was closed meanwhile.
                continue
    return found


def _is_running(pid):
    return os.path.exists(f"/proc/{pid}")


def _flags(pid, descriptor):
    with open(f"/proc/{pid}/fdinfo/{descriptor}") as file:
        return next(int(line.split()[1], 8) for line in file if line.startswith("flags:"))
