"""Writes the results of a job to standard output as a tar stream. It runs in the sandbox as the job's user.

First comes the folder `$SWARM_OUTPUT`, then what the job made or changed in its working directory, under the same names.
A name that both have is that of the first, and the other file goes below `work/`. Last comes what it wrote in the WORKDIR of
its image, in the same way, with `image/`. The argument is JSON, see `packerSpec`.

The files may be hostile, and can change while they are read. So each file is sent with the size that its header
announces, filled up with zeros if it has become shorter.

A link that stays in the folder is sent as a link. One that leads out of it is replaced by what it leads to, after
everything else. This process can read no more than the job itself.

Notes at the end of the archive name everything that is missing: swarm-lost.txt has files whose content is lost, and
swarm-left-out.txt the rest, such as sockets and links to nothing. For the working directory there is
swarm-left-behind.txt: a program may leave anything there, such as a data set that it has fetched. swarm-deleted.txt
names the uploaded files that are gone.
"""

import json
import os
import re
import stat
import sys
import tarfile

given = json.loads(sys.argv[1])
sys.path.insert(0, given["package"])
from _swarm_files import changes, holes, image  # noqa: E402
from _swarm_files.digging import Digger  # noqa: E402

CHUNK = 1 << 20
BLOCK = 512
ZEROS = bytes(CHUNK)
LEFT_OUT, LOST, LEFT_BEHIND = "swarm-left-out.txt", "swarm-lost.txt", "swarm-left-behind.txt"
DELETED = "swarm-deleted.txt"
MAX_NOTE_LINES = 1000
MAX_LINE_BYTES = 780
ROOT, WORK = os.path.realpath(given["output"]), given["work"]
# The WORKDIR of the job's image. Empty for a job without one.
WORKDIR = given.get("workdir", "")
# Nobody misses these, so no note names them.
UNNAMED_CACHES = ("__pycache__", ".ipynb_checkpoints", ".swarm-map")
MAX_BYTES, MAX_ENTRIES = given["maxBytes"], given["maxEntries"]
# Holes become zeros in the stream, and requesters unpack eight times what they accept.
MAX_WITH_HOLES = 7 * MAX_BYTES
notes = {LEFT_OUT: [], LOST: [], LEFT_BEHIND: [], DELETED: []}
unnamed = dict.fromkeys(notes, 0)
# `bytes` counts what takes room, and `stream` holes too.
sent = {"bytes": 0, "stream": 0, "entries": 0}
# Every name in the archive, and whether it is a folder.
names = {}
digger = Digger(ROOT)
is_work = False
# Names in the archive, of files by device and inode (with the plain one), and of folders by path.
sent_files = {}
sent_folders = {ROOT: ""}
# Links that lead out of the folder that they are in, as (path, name, target).
outward = []


class TooMuch(Exception):
    """An entry exceeds a limit. The message says which one."""


def shown(name):
    r"""A name as one line of UTF-8, such as Mu\xf1oz.txt."""
    text = os.fsencode(name).decode("utf-8", "backslashreplace")
    return re.sub(r"[\x00-\x1f\x7f]", lambda match: repr(match[0])[1:-1], text)


def leave_out(name, reason, note=LEFT_OUT):
    # In the working directory a link to a data set is no result, and neither is a socket.
    add_line(LEFT_BEHIND if is_work else note, f"{shown(name or '$SWARM_OUTPUT')}: {reason}")


def add_line(note, line):
    if len(notes[note]) == MAX_NOTE_LINES:
        unnamed[note] += 1
    else:
        notes[note].append(line.encode()[:MAX_LINE_BYTES].decode("utf-8", "ignore").encode() + b"\n")


def real_path(path):
    return image.real_path(path, (ROOT, WORK)) if WORKDIR else os.path.realpath(path)


def write_note(out, name):
    # The summary of a run shows only the first lines, and caches matter least.
    notes[name].sort(key=lambda line: line.endswith(b": a cache\n"))
    if unnamed[name]:
        notes[name].append(b"and %d more\n" % unnamed[name])
    content = b"".join(notes[name])
    entry = tarfile.TarInfo(name)
    entry.size = len(content)
    out.write(entry.tobuf(tarfile.PAX_FORMAT) + content + bytes(-len(content) % BLOCK))


def make_entry(name, info, kind):
    entry = tarfile.TarInfo(name)
    entry.type = kind
    entry.mode = info.st_mode & 0o777
    entry.mtime = max(0, int(info.st_mtime))
    raw = os.fsencode(name)
    if b"\n" in raw or raw.decode("utf-8", "replace").encode() != raw:
        # Requesters of older versions cannot read such a name, and take the plain one.
        entry.pax_headers = {"path": name}
        plain = re.sub(rb"[^A-Za-z0-9._/ +=@~-]", lambda match: b"%%%02X" % match[0][0], raw).decode()
        entry.name = plain if len(plain) < 100 else f"{plain[:80]}~{sent['entries']}"
    return entry


def write_header(out, name, entry, room=0):
    """Sends the header of an entry whose content takes `room` bytes of a disk."""
    header = entry.tobuf(tarfile.PAX_FORMAT, "utf-8", "surrogateescape")
    size = len(header) + entry.size + -entry.size % BLOCK
    if sent["entries"] == MAX_ENTRIES:
        raise TooMuch(f"there are more than {MAX_ENTRIES} files and folders")
    if sent["bytes"] + len(header) + room + BLOCK > MAX_BYTES:
        raise TooMuch(f"{room >> 20 or 'less than 1'} MiB, and this provider packs {MAX_BYTES >> 20} MiB in all")
    if sent["stream"] + size + BLOCK > MAX_WITH_HOLES:
        raise TooMuch(f"{entry.size >> 20} MiB with its holes, and {MAX_WITH_HOLES >> 20} MiB can be sent in all")
    sent["entries"] += 1
    sent["bytes"] += len(header) + room + -entry.size % BLOCK
    sent["stream"] += size
    names[name] = entry.isdir()
    out.write(header)


def write_zeros(out, count):
    while count > 0:
        out.write(ZEROS[:count])
        count -= CHUNK


def copy(fd, size, parts, out, dig):
    """Sends exactly `size` bytes, of which `parts` are no holes. Returns how many zeros stand for what cannot be read."""
    at = missing = 0
    for start, end in parts:
        write_zeros(out, start - at)
        at = start
        while at < end:
            try:
                data = os.pread(fd, min(CHUNK, end - at), at)
            except OSError:
                data = b""
            if not data:
                missing += end - at
                write_zeros(out, end - at)
                break
            out.write(data)
            dig(at, len(data))
            at += len(data)
        at = end
    write_zeros(out, size - at)
    out.write(bytes(-size % BLOCK))
    return missing


def allow(path, info, rights):
    """A program may have taken away its own right to read what it wrote."""
    if info.st_mode & rights != rights and info.st_uid == os.getuid():
        os.chmod(path, stat.S_IMODE(info.st_mode) | rights)


def pack_file(out, path, name):
    fd = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        info = os.fstat(fd)
        if not stat.S_ISREG(info.st_mode):
            return leave_out(name, "not a file")
        key = (info.st_dev, info.st_ino)
        if key in sent_files:
            entry = make_entry(name, info, tarfile.LNKTYPE)
            first, entry.linkname = sent_files[key]
            if first != entry.linkname:
                entry.pax_headers["linkpath"] = first
            return write_header(out, name, entry)
        if key in digger.earlier:
            return leave_out(name, "the disk of this provider became full while it was sent", LOST)
        entry = make_entry(name, info, tarfile.REGTYPE)
        entry.size = info.st_size
        parts = holes.pieces(fd, entry.size)
        write_header(out, name, entry, sum(end - start for start, end in parts))
        sent_files[key] = name, entry.name
        with digger.open(path, key, entry.size) as dig:
            missing = copy(fd, entry.size, parts, out, dig)
        if missing:
            leave_out(name, f"{missing} bytes of it could not be read, and are zeros", LOST)
    finally:
        os.close(fd)


def pack_folder(out, path, name, top):
    if name:
        write_header(out, name, make_entry(name, os.lstat(path), tarfile.DIRTYPE))
    for child in sorted(os.listdir(path)):
        pack_safely(out, os.path.join(path, child), f"{name}/{child}" if name else own_name(child), top)


def own_name(name):
    """Copies of earlier results have notes of their own."""
    return f"program-{name}" if name.partition("/")[0] in notes else name


def is_plain(name, target):
    """Whether a link stays in its folder, and steps upwards only at the beginning: requesters refuse others."""
    steps = [step for step in target.split("/") if step not in ("", ".")]
    ups = next((at for at, step in enumerate(steps) if step != ".."), len(steps))
    return not os.path.isabs(target) and ".." not in steps[ups:] and ups <= name.count("/")


def write_link(out, name, target, info):
    entry = make_entry(name, info, tarfile.SYMTYPE)
    entry.linkname = target
    write_header(out, name, entry)


def pack_link(out, path, name, top):
    target, info = os.readlink(path), os.lstat(path)
    if is_plain(os.path.relpath(path, top), target):
        return write_link(out, name, target, info)
    real = real_path(path)
    if real.startswith(top + "/"):
        return write_link(out, name, os.path.relpath(real, os.path.dirname(path)), info)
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
        return write_link(out, name, inside, os.lstat(path))
    if not os.path.exists(real):
        return leave_out(name, f"a link to {shown(target)}, which does not exist")
    # A link to the provider's programs, or to the whole sandbox, would fill the result.
    if os.path.isdir(real) and (f"{ROOT}/".startswith(real.rstrip("/") + "/") or not is_written(real)):
        return leave_out(name, f"a link to {shown(target)}, a folder that the program did not write")
    if os.path.isdir(real):
        sent_folders[real] = name
    pack(out, real, name, real)


def pack(out, path, name, top):
    """Sends what is at `path` as `name`. `top` is the folder in which links may stay links."""
    info = os.lstat(path)
    if stat.S_ISLNK(info.st_mode):
        pack_link(out, path, name, top)
    elif stat.S_ISREG(info.st_mode):
        allow(path, info, 0o400)
        pack_file(out, path, name)
    elif stat.S_ISDIR(info.st_mode):
        allow(path, info, 0o500)
        pack_folder(out, path, name, top)
    else:
        leave_out(name, "neither a file, a folder nor a link")


def pack_safely(out, path, name, top=None, target=None):
    try:
        if target is None:
            pack(out, path, name, top)
        else:
            pack_target(out, path, name, target)
    except BrokenPipeError:
        raise
    except (TooMuch, OSError, ValueError, RecursionError) as error:
        leave_out(name, str(error.strerror if isinstance(error, OSError) else error), LOST)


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
        if stat.S_ISDIR(info.st_mode) and changes.is_cache(os.path.join(folder, path)):
            if os.path.basename(path) not in UNNAMED_CACHES:
                leave_out(path, "a cache", LEFT_BEHIND)
        else:
            add(path, info)

    for found in walk(onerror=lambda error: leave_out(error.filename, error.strerror, LOST), onskip=onskip):
        add(*found)
    return tops


def find_work():
    """The changes of the working directory and of the image's WORKDIR, and why nothing of them can be sent."""
    if given["withoutWork"] or not os.path.isdir(given["sent"]):
        return [], given["withoutWork"]
    try:
        tops = find_changes(WORK, lambda **handlers: changes.changed(WORK, given["sent"], given["layer"], **handlers))
        for path in changes.deleted(WORK, given["sent"]):
            add_line(DELETED, shown(path))
        return [(WORK, "work", tops), *([find_in_image()] if WORKDIR else [])], ""
    except Exception as error:
        return [], str(error) or repr(error)


def find_in_image():
    folder, prefix = os.path.normpath(image.ROOT + WORKDIR), WORKDIR.rstrip("/") + "/"
    outside = {path.split("/")[0] for path, _ in image.changed(WORKDIR, "/") if not f"/{path}".startswith(prefix)}
    for top in sorted(outside):
        leave_out(f"/{top}", f"written outside of /work, $SWARM_OUTPUT and the image's WORKDIR {WORKDIR}", LEFT_BEHIND)

    def is_wanted(path):
        # The layer also has the folders at which Swarm mounts something, and those above its files.
        place = os.path.join(folder, path)
        is_readable = os.path.isdir(place) and os.access(place, os.R_OK)
        is_own = is_readable and (os.path.ismount(place) or (os.listdir(place) and not changes.is_cache(place)))
        return image.is_result(prefix + path, WORKDIR) and not is_own

    return folder, "image", find_changes(folder, lambda **handlers: image.changed(WORKDIR, **handlers), is_wanted)


def pack_work(out, folder, aside, tops):
    """Sends what `find_changes` has found. The smallest folders go first, and their newest files.

    So a data set that the program has fetched cannot take the place of its model.
    """
    free = (f"{aside}{number}" for number in ["", *range(2, 9999)])
    aside = next(name for name in free if name not in tops and name not in names)
    for top, found in sorted(tops.items(), key=lambda item: sum(size for _, _, size in item[1])):
        files = [path for _, path, _ in found if not os.path.isdir(os.path.join(folder, path))]
        left = Left()
        for _, path, size in sorted(found):
            try:
                pack_changed(out, folder, path, aside)
            except FileNotFoundError:
                continue
            except BrokenPipeError:
                raise
            except (TooMuch, OSError, ValueError) as error:
                left.add(size, str(error.strerror if isinstance(error, OSError) else error))
        if left.files:
            what = f"{left.files} of {len(files)} files, {left.bytes >> 20} MiB; the first: " if len(files) > 1 else ""
            leave_out(top, what + left.reason, LEFT_BEHIND)


def pack_changed(out, folder, path, aside):
    source = os.path.join(folder, path)
    info = os.lstat(source)
    is_folder = stat.S_ISDIR(info.st_mode)
    parents = [path[:at] for at, letter in enumerate(path + "/" * is_folder) if letter == "/"]
    name, folders = own_name(path), {own_name(parent): parent for parent in parents}
    if (name in names and not is_folder) or not all(names.get(parent, True) for parent in folders):
        name, folders = f"{aside}/{path}", {aside: "", **{f"{aside}/{parent}": parent for parent in parents}}
    for parent, place in folders.items():
        if parent not in names:
            write_header(out, parent, make_entry(parent, os.lstat(os.path.join(folder, place)), tarfile.DIRTYPE))
    if not is_folder:
        pack(out, source, name, os.path.realpath(folder))


# A path of 1024 bytes, the longest that a requester takes, can have 512 folders.
sys.setrecursionlimit(5000)
# If this takes so long that this process is killed, no file has been dug away yet.
work, work_problem = find_work()
with os.fdopen(1, "wb", CHUNK) as stdout:
    pack_safely(stdout, ROOT, "", ROOT)
    pack_outward(stdout)
    if os.path.isdir(given["sent"]):
        is_work = True
        try:
            if work_problem:
                raise TooMuch(work_problem)
            for area in work:
                pack_work(stdout, *area)
            pack_outward(stdout)
        except BrokenPipeError:
            raise
        except Exception as error:
            # Whatever a program has left there, its output comes back.
            leave_out("/work", str(error) or repr(error), LOST)
    for note in notes:
        if notes[note]:
            write_note(stdout, note)
    stdout.write(bytes(2 * BLOCK))
