"""Writes the results of a job to standard output as a tar stream. It runs in the sandbox as the job's user.

First comes the folder `$SWARM_OUTPUT`, then what the job made or changed in its working directory, under the same names.
A name that both have is that of the first, and the other file goes below `work/`. Last comes what it wrote in the WORKDIR of
its image, in the same way, with `image/`, and in Ray's copies of a `working_dir`, with `ray/`. `~/ray_results` gets the room
that is left, and after it with `--in-place` the home and `/tmp`. Without that flag, the archive's trailer names what is there.
The argument is JSON, see `packerSpec`.

A link that stays in the folder is sent as a link. One that leads out of it is replaced by what it leads to, after
everything else. This process can read no more than the job itself.
"""

import functools
import itertools
import json
import os
import stat
import sys

given = json.loads(sys.argv[1])
sys.path.insert(0, given["package"])
from _swarm_files import changes, image, outside, prepared, ray_copies, ray_results, result_notes, strays, volumes  # noqa: E402
from _swarm_files.aliases import Aliases, is_within  # noqa: E402
from _swarm_files.digging import Digger  # noqa: E402
from _swarm_files.placeholders import is_placeholder  # noqa: E402
from _swarm_files.restored import Restored  # noqa: E402
from _swarm_files.result_notes import LEFT_BEHIND, LOST, RESTORED, Notes, shown  # noqa: E402
from _swarm_files.result_tar import BLOCK, CHUNK, ResultTar, TooMuch  # noqa: E402

ROOT, WORK = os.path.realpath(given["output"]), given["work"]
# The WORKDIR of the job's image. Empty for a job without one.
WORKDIR = given.get("workdir", "")
# With `--repository`, the program starts below WORK. What it writes elsewhere in WORK goes into the folder ABOVE.
SUBDIR, ABOVE = given.get("subdir", ""), "repository"
HOME, RETURNS_OUTSIDE = given.get("home", ""), given.get("returnsOutside", False)
notes = Notes()
restored = Restored(os.path.dirname(given["output"]))
# Names in the archive of the folders that were sent, by path.
sent_folders = {ROOT: ""}
# What was sent in place of a link.
sent_targets = set()
# Links that lead out of the folder that they are in, as (path, name, target).
outward = []
# The uploaded files that the program has only added to, as `Appends` in `node/files/output-schema.ts`.
appends = []
# A requester reads twice as much of the trailer.
MAX_APPENDS_BYTES = 128 << 10
VOLUMES = volumes.mount_points()
aliases = Aliases(given["output"], WORK, WORKDIR, HOME, given.get("projectPath", ""))
prepared.add_names(aliases.resolve)
# This can fail, as for a home that is a loop of links, so it is called where errors are caught.
find_outside = functools.partial(outside.Outside, given["output"], WORK, given["tmp"], WORKDIR, HOME, aliases, RETURNS_OUTSIDE)


def own_name(name):
    """A folder of the program must not pass for one that `--in-place` applies elsewhere."""
    areas = (*outside.LABELS, ray_results.NAME, *([ABOVE] if SUBDIR else []))
    is_taken = RETURNS_OUTSIDE and name.partition("/")[0] in areas
    return f"program-{name}" if is_taken else result_notes.own_name(name)


def volume_of(path):
    return next((place for place in VOLUMES if f"{path}/".startswith(place + "/")), None)


def real_path(path):
    real = image.real_path(path, (ROOT, WORK)) if WORKDIR else os.path.realpath(path)
    resolved = aliases.resolve(real)
    # What is mounted below an alias, such as a volume in the home, may be only there.
    if not volume_of(real) and (os.path.lexists(resolved) or not os.path.lexists(real)):
        real = resolved
    # Only the image's /work has the volumes mounted.
    return image.ROOT + real if volume_of(image.ROOT + real) else real


def allow(path, info, rights):
    """A program may have taken away its own right to read what it wrote."""
    if info.st_mode & rights != rights and info.st_uid == os.getuid():
        os.chmod(path, stat.S_IMODE(info.st_mode) | rights)


def pack_folder(out, path, name, top):
    if name:
        out.add_folder(name, os.lstat(path))
    for child in sorted(os.listdir(path)):
        pack_safely(out, os.path.join(path, child), f"{name}/{child}" if name else own_name(child), top)


def is_plain(name, target):
    """Whether a link stays in its folder, and steps upwards only at the beginning: requesters refuse others."""
    steps = [step for step in target.split("/") if step not in ("", ".")]
    ups = next((at for at, step in enumerate(steps) if step != ".."), len(steps))
    return not os.path.isabs(target) and ".." not in steps[ups:] and ups <= name.count("/")


def leads_into_volume(link):
    try:
        return volume_of(real_path(link)) not in (None, volume_of(link))
    except OSError:
        return False


def pack_link(out, path, name, top):
    target, info = os.readlink(path), os.lstat(path)
    # A volume is no result, so a link into it would dangle.
    if VOLUMES and leads_into_volume(path):
        return outward.append((path, name, target))
    if is_plain(os.path.relpath(path, top), target):
        return out.add_link(name, target, info)
    real = real_path(path)
    if real.startswith(top + "/"):
        return out.add_link(name, os.path.relpath(real, os.path.dirname(path)), info)
    outward.append((path, name, target))


def is_written(folder):
    """Whether the program may have written a folder. In an image it can write everywhere, so there the layer decides."""
    if not f"{folder}/".startswith(image.ROOT + "/"):
        return os.access(folder, os.W_OK)
    return folder != image.ROOT and os.access(folder, os.W_OK) and os.path.isdir(image.LAYER + folder[len(image.ROOT) :])


def pack_target(out, path, name, target):
    """Sends what a link leads to, under the name of the link."""
    real = real_path(path)
    if real in sent_folders:
        inside = os.path.relpath(sent_folders[real] or ".", os.path.dirname(name) or ".")
        return out.add_link(name, inside, os.lstat(path))
    if not os.path.exists(real):
        return notes.leave_out(name, f"a link to {shown(target)}, which does not exist")
    if real in VOLUMES:
        return notes.leave_out(name, f"a link to {shown(target)}, which is a volume")
    # A link to the provider's programs, or to the whole sandbox, would fill the result.
    if os.path.isdir(real) and (any(is_within(inner, real) for inner in (ROOT, *aliases.folders)) or not is_written(real)):
        return notes.leave_out(name, f"a link to {shown(target)}, a folder that the program did not write")
    if os.path.isdir(real):
        sent_folders[real] = name
    sent_targets.add(real)
    pack(out, real, name, real)


def pack(out, path, name, top, info=None):
    """Sends what is at `path` as `name`. `top` is the folder in which links may stay links."""
    info = info or os.lstat(path)
    if is_placeholder(info) and not stat.S_ISDIR(info.st_mode):
        if top in sent_targets:
            notes.leave_out(name, f"a link to {shown(path)}, which another provider returns")
    elif stat.S_ISLNK(info.st_mode):
        pack_link(out, path, name, top)
    elif stat.S_ISREG(info.st_mode):
        allow(path, info, 0o400)
        out.add_file(name, path)
    elif stat.S_ISDIR(info.st_mode):
        allow(path, info, 0o500)
        pack_folder(out, path, name, top)
    else:
        notes.leave_out(name, "neither a file, a folder nor a link")
    restored.add(name, info)


def pack_safely(out, path, name, top=None, target=None):
    try:
        if target is None:
            pack(out, path, name, top)
        else:
            pack_target(out, path, name, target)
    except BrokenPipeError:
        raise
    except (TooMuch, OSError, ValueError, RecursionError) as error:
        notes.leave_out(name, str(error.strerror if isinstance(error, OSError) else error), LOST)


def pack_outward(out):
    while outward:
        path, name, target = outward.pop(0)
        pack_safely(out, path, name, target=target)


class Left:
    """What is left behind of a file or folder in the working directory."""

    def __init__(self):
        self.files = self.bytes = 0
        self.reason = ""

    def add(self, size, reason):
        self.files += 1
        self.bytes += size
        self.reason = self.reason or reason


def find_changes(folder, walk, is_wanted=lambda path: True):
    """What was made or changed in a folder, by the names at its top. `walk` is `changed` for it."""
    tops = {}

    def add(path, info):
        size = 0 if stat.S_ISDIR(info.st_mode) else min(info.st_size, info.st_blocks * BLOCK)
        tops.setdefault(path.split("/", 1)[0], []).append((-info.st_mtime_ns, path, size))

    def onskip(path, info):
        if not is_wanted(path):
            return
        if not (stat.S_ISDIR(info.st_mode) and changes.is_generated(os.path.join(folder, path))):
            add(path, info)

    for found in walk(onerror=lambda error: notes.leave_out(error.filename, error.strerror, LOST), onskip=onskip):
        add(*found)
    return tops


def find_work():
    """The changes of the working directory and of the image's WORKDIR, and why nothing of them can be sent."""
    if given["withoutWork"] or not os.path.isdir(given["sent"]):
        return [], given["withoutWork"]
    try:
        tops = find_changes(WORK, lambda **handlers: changes.changed(WORK, given["sent"], given["layer"], **handlers))
        in_work = split_at_subdir(tops) if SUBDIR else [(WORK, "work", tops)]
        remade = [f"{path}/*" for path in changes.remade(WORK, given["sent"], given["layer"])]
        gone = [*changes.deleted(WORK, given["sent"], True), *remade]
        notes.put_deleted(os.path.relpath(path, SUBDIR or ".") for path in gone)
        in_image = [find_in_image()] if WORKDIR else []
        return [*in_work, *in_image, *find_strays(), *find_in_ray_copies()], ""
    except Exception as error:
        return [], str(error) or repr(error)


def split_at_subdir(tops):
    inside, above = {}, {}
    for time, path, size in (entry for found in tops.values() for entry in found):
        if path.startswith(SUBDIR + "/"):
            name = path[len(SUBDIR) + 1 :]
            inside.setdefault(name.split("/", 1)[0], []).append((time, name, size))
        else:
            above.setdefault(path.split("/", 1)[0], []).append((time, path, size))
    return [(os.path.join(WORK, SUBDIR), "work", inside), (WORK, ABOVE, above)]


def find_strays():
    for folder in strays.folders():
        yield folder, "other", find_changes(folder, lambda folder=folder, **handlers: strays.written(folder, **handlers))


def find_in_ray_copies():
    for folder, unpacked in ray_copies.recorded():
        yield folder, "ray", find_changes(folder, functools.partial(ray_copies.written, folder, unpacked))


def find_ray_results() -> "str | None":
    return ray_results.folder(ROOT, WORK, WORKDIR, HOME, aliases)


@functools.cache
def find_all_in_image() -> list:
    return list(image.changed(WORKDIR, "/"))


def find_elsewhere_in_image(*known):
    """What the program wrote in its image outside of the WORKDIR, `~/ray_results` and the `known` folders."""
    folders = [folder for folder in (image.ROOT + WORKDIR, find_ray_results(), *known) if folder]
    found = find_all_in_image()
    return [(path, info) for path, info in found if not any(is_within(f"{image.ROOT}/{path}", each) for each in folders)]


def find_in_image():
    folder, prefix = os.path.normpath(image.ROOT + WORKDIR), WORKDIR.rstrip("/") + "/"
    elsewhere = find_elsewhere_in_image(*(find_outside().folders.values() if RETURNS_OUTSIDE else ()))
    for top in sorted({path.split("/")[0] for path, _ in elsewhere}):
        notes.leave_out(f"/{top}", f"written outside of /work, $SWARM_OUTPUT and the image's WORKDIR {WORKDIR}", LOST)

    def is_wanted(path):
        # The layer also has the folders at which Swarm mounts something, and those above its files.
        place = os.path.join(folder, path)
        is_readable = os.path.isdir(place) and os.access(place, os.R_OK)
        is_own = is_readable and (os.path.ismount(place) or os.listdir(place))
        if is_own and changes.is_cache(place) and not changes.is_generated(place) and image.is_result(prefix + path, WORKDIR):
            notes.leave_out(path, "a cache", LEFT_BEHIND)
        return image.is_result(prefix + path, WORKDIR) and not is_own

    return folder, "image", find_changes(folder, lambda **handlers: image.changed(WORKDIR, **handlers), is_wanted)


def find_outside_results():
    """Like `find_work`, for the home and /tmp."""
    if given["withoutWork"]:
        return [], given["withoutWork"]
    try:
        places = find_outside()
        found = [
            (folder, area, find_changes(folder, lambda onerror, onskip, area=area: places.written(area, onerror)))
            for area, folder in sorted(places.folders.items())
        ]
        # The hidden files of the home are never applied, so they get the room that is left.
        hidden = [(folder, area, take_hidden(tops)) for folder, area, tops in found if area == outside.HOME]
        temporary = [take_temporary(folder, tops) for folder, area, tops in found if area == outside.TMP]
        return [*found, *temporary, *hidden], ""
    except Exception as error:
        return [], str(error) or repr(error)


def take_hidden(tops: dict) -> dict:
    return {top: tops.pop(top) for top in list(tops) if top.startswith(".")}


def take_temporary(tmp: str, tops: dict) -> tuple:
    inside = {}
    for time, path, size in tops.pop(outside.TMPDIR, []):
        name = outside.as_local(outside.TMP, path)
        inside.setdefault(name.split("/", 1)[0], []).append((time, name, size))
    return os.path.join(tmp, outside.TMPDIR), outside.TMP, inside


def free_name(wanted: str, *taken: dict) -> str:
    numbered = (f"{wanted}{number}" for number in ["", *range(2, 9999)])
    return next(name for name in numbered if not any(name in names for names in taken))


def pack_work(out, folder, aside, tops):
    """Sends what `find_changes` has found. The smallest folders go first, and their newest files.

    So a data set that the program has fetched cannot take the place of its model.
    """
    label = f"{outside.LABELS[aside]}/" if aside in outside.LABELS else ""
    aside = aside if label or (RETURNS_OUTSIDE and aside == ABOVE) else free_name(aside, tops, out.names)
    taken, real_folder = dict(out.names), os.path.realpath(folder)
    for top, found in sorted(tops.items(), key=lambda item: sum(size for _, _, size in item[1])):
        left = Left()
        for _, path, size in sorted(found):
            try:
                pack_changed(out, folder, real_folder, path, aside, taken)
            except FileNotFoundError:
                continue
            except BrokenPipeError:
                raise
            except (TooMuch, OSError, ValueError) as error:
                left.add(size, str(error.strerror if isinstance(error, OSError) else error))
        if left.files:
            files = [path for _, path, _ in found if not os.path.isdir(os.path.join(folder, path))]
            what = f"{left.files} of {len(files)} files, {left.bytes >> 20} MiB; the first: " if len(files) > 1 else ""
            is_hidden = aside == outside.HOME and top.startswith(".")
            notes.leave_out(label + top, f"{what}{left.reason}", LEFT_BEHIND if is_hidden else LOST)


def changes_meaning(folder, path, taken):
    """Whether a link would lead to another file in the result, where the output has `taken` the name of its target."""
    source = os.path.join(folder, path)
    first = os.path.normpath(os.path.join(os.path.dirname(path), os.readlink(source)))
    last = os.path.relpath(real_path(source), os.path.realpath(folder))
    # Folders of the same name are merged. Anything else on the way is the output's own.
    parents = [target[:at] for target in (first, last) for at, letter in enumerate(target) if letter == "/"]
    is_diverted = any(name in taken and (not taken[name] or os.path.islink(os.path.join(folder, name))) for name in parents)
    return first in taken or last in taken or is_diverted


def pack_changed(out, folder, real_folder, path, aside, taken):
    source = os.path.join(folder, path)
    info = os.lstat(source)
    is_folder = stat.S_ISDIR(info.st_mode)
    parents = [path[:at] for at, letter in enumerate(path + "/" * is_folder) if letter == "/"]
    name, folders = own_name(path), {own_name(parent): parent for parent in parents}
    is_above, is_outside = SUBDIR and folder == WORK, aside in outside.LABELS
    is_taken = (name in out.names and not is_folder) or not all(out.names.get(parent, True) for parent in folders)
    if is_above or is_outside or is_taken:
        name, folders = f"{aside}/{path}", {aside: "", **{f"{aside}/{parent}": parent for parent in parents}}
    if is_outside and name in out.names and not is_folder:
        raise ValueError("both /tmp and $TMPDIR have this name")
    for parent, place in folders.items():
        if parent not in out.names:
            out.add_folder(parent, os.lstat(os.path.join(folder, place)))
    if stat.S_ISLNK(info.st_mode) and not is_outside and (name != own_name(path) or changes_meaning(folder, path, taken)):
        outward.append((source, name, os.readlink(source)))
    elif not is_folder:
        is_sent = folder in (WORK, os.path.join(WORK, SUBDIR)) and stat.S_ISREG(info.st_mode)
        sent_bytes = changes.appended_after(source, info, given["sent"] + source[len(WORK) :]) if is_sent else 0
        pack(out, source, name, real_folder, info)
        if sent_bytes:
            appends.append({"name": name, "sentBytes": sent_bytes})


def pack_ray_results(out: ResultTar) -> None:
    folder = None if given.get("leavesRayResults") else find_ray_results()
    # A link in another result may have sent it already.
    if folder is None or folder in sent_folders or not os.path.isdir(folder) or not os.listdir(folder):
        return
    if is_placeholder(os.lstat(folder)) and not any(changes.changed(folder, "", "")):
        return
    if given["withoutWork"]:
        raise TooMuch(given["withoutWork"])
    name = free_name(ray_results.NAME, out.names)
    sent_folders[folder] = name
    pack_safely(out, folder, name, folder)
    pack_outward(out)


def pack_areas(out, areas, problem, what):
    try:
        if problem:
            raise TooMuch(problem)
        for area in areas:
            pack_work(out, *area)
        pack_outward(out)
    except BrokenPipeError:
        raise
    except Exception as error:
        # Whatever a program has left there, its output comes back.
        notes.leave_out(what, str(error) or repr(error), LOST)


def describe_outside() -> list:
    """Names what the program wrote that is no result."""
    try:
        places = find_outside()
        tops = [] if RETURNS_OUTSIDE else [top for area in places.folders for top in places.measure(area, sent_targets)]
        if WORKDIR:
            elsewhere = find_elsewhere_in_image(*places.folders.values())
            tops += outside.by_top("", ((path, info) for path, info in elsewhere if outside.has_content(info)))
    except (OSError, ValueError):
        return []
    return outside.largest(tops)


def trailer() -> bytes:
    sizes = itertools.accumulate(len(json.dumps(each)) + 2 for each in appends)
    fitting = [each for each, size in zip(appends, sizes) if size <= MAX_APPENDS_BYTES]
    fields = {name: value for name, value in (("writtenOutside", describe_outside()), ("appends", fitting)) if value}
    return json.dumps(fields).encode() if fields else b""


# A path of 1024 bytes, the longest that a requester takes, can have 512 folders.
sys.setrecursionlimit(5000)
# If this takes so long that this process is killed, no file has been dug away yet.
work, work_problem = find_work()
outside_results, outside_problem = find_outside_results() if RETURNS_OUTSIDE else ([], "")
with os.fdopen(1, "wb", CHUNK) as stdout:
    archive = ResultTar(stdout, given["maxBytes"], given["maxEntries"], Digger(ROOT, given.get("keepsFiles", False)), notes)
    pack_safely(archive, ROOT, "", ROOT)
    pack_outward(archive)
    if given.get("wasInterrupted"):
        notes.leave_out("/tmp and the last writes", "they may be missing, because the provider's node restarted", LOST)
        notes.add_outputs(archive.names)
    notes.is_work = True
    if os.path.isdir(given["sent"]):
        pack_areas(archive, work, work_problem, "/work")
    try:
        pack_ray_results(archive)
    except (TooMuch, OSError) as error:
        notes.leave_out(f"~/{ray_results.NAME}", str(error), LOST)
    pack_areas(archive, outside_results, outside_problem, "~ and /tmp")
    notes.put(RESTORED, restored.note())
    archive.finish(b"" if given["withoutWork"] else trailer())
