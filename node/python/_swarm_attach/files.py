"""Sends files of the sandbox, or takes some, for `swarm job copy`. They go as a tar stream over standard output or input.

    files.py send PATH             one line of JSON, {"bytes": …, "index": …}, then the stream, in which all is in `copy`
    files.py send PATH INDEX BYTES the same after a lost connection, from this byte of the stream on
    files.py receive PATH NAME     the stream, then `complete`. PATH can be a folder that exists, which then gets NAME,
                                   or the contents of the copy if NAME is `.`

What is received gets its place only when all of it is there.
"""

import errno
import fcntl
import json
import os
import signal
import stat
import sys
import tarfile
import tempfile
import time

# The package is not on the path of a program that is started with `-I`.
sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from _swarm_files import holes  # noqa: E402

ROOT = "copy"
COMPLETE = b"complete"
PREFIX = ".swarm-copy-"
# A requester goes on with a copy within a minute, or not at all.
UNUSED_S = 600
STREAM = {"bufsize": 1 << 18, "encoding": "utf-8", "errors": "surrogateescape"}
# The requester may do everything in its own sandbox. Older versions of Python have no such argument.
TRUSTED = {"filter": "fully_trusted"} if hasattr(tarfile, "fully_trusted_filter") else {}


class Input:
    """Standard input, which says in its last bytes whether it is complete."""

    end = b""

    def read(self, size):
        part = sys.stdin.buffer.read(size)
        self.end = (self.end + part)[-len(COMPLETE) :]
        return part


class Received(tarfile.TarFile):
    def makefile(self, entry, path):
        """Zeros get no room: a file with holes can be larger than the job's memory, in which /tmp lies."""
        self.fileobj.seek(entry.offset_data)
        with open(path, "wb") as file:
            if not holes.write(self.fileobj, entry.size, file):
                raise tarfile.ReadError("the connection was lost")


def place(text):
    """Variables work at the beginning, like `$SWARM_OUTPUT/model.pt`, although no shell has read them here."""
    first, slash, rest = text.partition("/")
    return os.path.expanduser(os.environ.get(first[1:], first) + slash + rest if first[:1] == "$" else text) or "."


def size_of(path):
    if not os.path.isdir(path):
        return os.path.getsize(path)
    return sum(
        os.lstat(os.path.join(folder, name)).st_size
        for folder, _, names in os.walk(path)
        for name in names
        if os.path.lexists(os.path.join(folder, name))
    )


class Rest:
    """Standard output without the first bytes, which the other side has already."""

    def __init__(self, skipped, index):
        self.skipped = skipped
        self.index = index

    def write(self, part):
        # A large file takes long, and meanwhile nothing is written into the index.
        os.utime(self.index)
        sys.stdout.buffer.write(part[self.skipped :])
        self.skipped = max(0, self.skipped - len(part))


class Sending(tarfile.TarFile):
    """Writes into an index at which byte of the stream each entry begins, so that another process can go on there."""

    index = None
    begins_at = 0
    # The entry with which this process has to begin, as a line of the index.
    first = None

    def addfile(self, entry, file=None):
        if self.first is not None:
            self.go_on_with(entry)
        link = entry.linkname if entry.islnk() else None
        line = [self.begins_at + self.offset, entry.name, link, entry.size, entry.mtime]
        print(json.dumps(line), file=self.index, flush=True)
        super().addfile(entry, file)

    def go_on_with(self, entry):
        """The other side has the beginning of this entry, so the rest has to be of the same file."""
        _, name, link, size, mtime = self.first
        if link is not None:
            entry.type, entry.linkname, entry.size = tarfile.LNKTYPE, link, 0
        if (entry.name, entry.size, entry.mtime) != (name, size, mtime):
            self.give_up()
        self.first = None

    def give_up(self):
        sys.exit(f"{self.first[1].removeprefix(ROOT + '/')} changed while the connection was down")

    def is_sent(self, name):
        """Whether this entry comes before the first one. Folders are sorted."""
        return self.first is not None and name.split("/") < self.first[1].split("/")


def send(path, index=None, received="0"):
    top = os.path.realpath(place(path))
    sent = [] if index is None else lines_before(index, int(received))
    remove_unused()
    # It stays for a while: the last bytes can be lost when this process has ended. And the process of a lost connection may
    # still be there, so each has its own.
    handle, index = tempfile.mkstemp(prefix=PREFIX)
    fcntl.flock(handle, fcntl.LOCK_SH)
    sys.stdout.buffer.write(json.dumps({"bytes": size_of(top), "index": index}).encode() + b"\n")
    with open(handle, "w") as lines:
        lines.writelines(sent[:-1])
        first = json.loads(sent[-1]) if sent else None
        begins_at = 0 if first is None else first[0]
        output = Rest(int(received) - begins_at, index)
        with Sending.open(fileobj=output, mode="w|", format=tarfile.PAX_FORMAT, **STREAM) as out:
            out.index, out.begins_at, out.first = lines, begins_at, first
            add(out, top, ROOT, top)
            if out.first is not None:
                # It was the last entry, and has been deleted.
                out.give_up()
    sys.stdout.buffer.flush()


def remove_unused():
    """Removes the indexes of earlier copies. They lie in the memory of the job."""
    for entry in os.scandir(tempfile.gettempdir()):
        if not entry.name.startswith(PREFIX) or not entry.is_file(follow_symlinks=False):
            continue
        try:
            with open(entry.path) as file:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                if time.time() - os.path.getmtime(entry.path) > UNUSED_S:
                    os.remove(entry.path)
        except OSError:
            # Another process uses it, or has removed it.
            pass


def lines_before(index, position):
    """The lines of the entries that begin at this byte of the stream or before."""
    try:
        os.utime(index)
        with open(index) as lines:
            return [line for line in lines if line.endswith("\n") and json.loads(line)[0] <= position]
    except FileNotFoundError:
        sys.exit("the job has since restarted on another provider")


def add(out, path, name, top):
    try:
        entry = out.gettarinfo(path, name)
        file = open(path, "rb") if entry is not None and entry.isreg() else None
    except FileNotFoundError:
        # The program has deleted it meanwhile.
        return
    if entry is None or not (entry.isreg() or entry.isdir() or entry.issym() or entry.islnk()):
        print(f"{path!r} was skipped: it is not a file, directory or link", file=sys.stderr)
    elif file is not None:
        with file:
            if not out.is_sent(name):
                out.addfile(entry, file)
    else:
        if entry.issym():
            entry.linkname = target_of(path, entry.linkname, top)
        if not out.is_sent(name):
            out.addfile(entry)
        for child in sorted(os.listdir(path)) if entry.isdir() else ():
            add(out, os.path.join(path, child), f"{name}/{child}", top)


def target_of(path, target, top):
    """A link to a place within the copied folder leads there in the copy too."""
    real = os.path.realpath(path)
    return os.path.relpath(real, os.path.dirname(path)) if real.startswith(top + "/") else target


def new_folder_in(parent):
    try:
        return tempfile.TemporaryDirectory(prefix=PREFIX, dir=parent)
    except OSError as error:
        forbidden = error.errno in (errno.EACCES, errno.EPERM, errno.EROFS)
        advice = "; a job can write to its working directory, $SWARM_OUTPUT and /tmp" if forbidden else ""
        # The name of the new folder would say nothing to the user.
        sys.exit(f"{parent}: {error.strerror}{advice}")


def receive(path, name):
    named = place(path)
    is_folder = os.path.isdir(named)
    parent, name = (os.path.realpath(named), name) if is_folder else os.path.split(os.path.abspath(named))
    target = os.path.normpath(os.path.join(parent, name))
    # A connection that is lost ends the session with SIGHUP.
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit("the connection was lost"))
    with new_folder_in(parent) as folder:
        source = Input()
        with Received.open(fileobj=source, mode="r|", **STREAM) as entries:
            entries.extractall(folder, **TRUSTED)
        while source.read(STREAM["bufsize"]):
            pass
        if source.end != COMPLETE:
            sys.exit("the connection was lost")
        # A copy that is complete gets its place, even if nobody waits for it any more.
        for number in (signal.SIGHUP, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        received = os.path.join(folder, *os.listdir(folder))
        if named.endswith("/") and not is_folder and not os.path.isdir(received):
            sys.exit(f"{named} is not a directory; create it first; nothing was changed")
        check(received, target)
        move(received, target)
    if "_SWARM_PRINTS_ROOT" in os.environ:
        print(os.environ.get("SWARM_ROOT", ""), end="")


def check(source, target):
    """Ends the copy before anything is moved if a file would replace a folder, or a folder a file."""
    if not os.path.lexists(target):
        return
    is_new_one, is_old_one = (os.path.isdir(path) and not os.path.islink(path) for path in (source, target))
    if is_new_one and is_old_one:
        for child in os.listdir(source):
            check(os.path.join(source, child), os.path.join(target, child))
    elif is_old_one:
        sys.exit(f"{target} is a directory, but the source is not; nothing was changed")
    elif is_new_one and not os.path.isdir(target):
        sys.exit(f"{target} is not a directory, but the source is; nothing was changed")


def move(source, target):
    """Puts a file in the place of an older one, and what a folder has into the folder that is there."""
    mode = stat.S_IMODE(os.lstat(source).st_mode)
    if os.path.islink(source) or not os.path.isdir(source):
        return os.replace(source, target)
    # A folder that cannot be written to cannot be moved either.
    os.chmod(source, mode | 0o700)
    if os.path.isdir(target):
        for child in os.listdir(source):
            move(os.path.join(source, child), os.path.join(target, child))
    else:
        os.replace(source, target)
        os.chmod(target, mode)


def main():
    try:
        {"send": send, "receive": receive}[sys.argv[1]](*sys.argv[2:])
    except BrokenPipeError:
        os._exit(1)
    except (OSError, tarfile.TarError) as error:
        sys.exit(f"{getattr(error, 'filename', None) or sys.argv[2]}: {getattr(error, 'strerror', None) or error}")


if __name__ == "__main__":
    main()
