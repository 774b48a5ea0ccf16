"""Lets programs in a sandbox open a file of a data set only once it is complete.

It runs as root outside of the sandbox, one for each lease, and ends with the sandbox. With the argument `probe` it only
finds out whether this kernel can do it.

The first line of its input has the pid and the start time of the sandbox's first process. Python starts while the sandbox
is still being made. Then there are these lines:
- `+PATH` for each file that is not complete, as the host sees it, and `-PATH` once it is
- `ready?` is answered with an empty line when all lines before it have been read, or with why a file is not held
- `refuse` fails all calls that wait, and all that come later for files that are not complete. So does the node's death
- `open` ends it: all files are complete

Its first line of output is empty, or says why it cannot work. Each later one is the path of a file for which a program
has begun to wait, or `broken` if the process that answered has died.

The kernel (fanotify) holds each `open` of such a file until this program has answered. Whoever is not in the sandbox,
above all the node that fills the file, gets through at once. If nobody listened any more, the kernel would let programs
read files with holes. So two processes hold the same group of events: one answers, and the other waits for its death,
and then refuses.

It runs and reads nothing that belongs to the job, and follows no link.
"""

import contextlib
import ctypes
import errno
import os
import resource
import select
import signal
import stat
import struct
import sys
from collections.abc import Iterator

PRE_CONTENT, CLOEXEC, UNLIMITED_QUEUE, UNLIMITED_MARKS = 0x8, 0x1, 0x10, 0x20
ADD, REMOVE = 0x1, 0x2
OPEN_PERM = 0x10000
AT_FDCWD = -100
PIDFD_OPEN = 434
# `struct fanotify_event_metadata`. The last two fields are the descriptor of the file and the pid of who opens it.
EVENT = struct.Struct("=IBBHQii")
ANSWER = struct.Struct("=iI")
ALLOW, DENY = 1, 2
DENY_WITH_ERROR = errno.EIO << 24 | DENY
MAX_WAITING = 65536

libc = ctypes.CDLL(None, use_errno=True)


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def pidfd_open(pid: int) -> int:
    return int(checked(libc.syscall(*map(ctypes.c_long, (PIDFD_OPEN, pid, 0)))))


def new_group():
    flags = PRE_CONTENT | CLOEXEC | UNLIMITED_QUEUE | UNLIMITED_MARKS
    return checked(libc.fanotify_init(flags, os.O_RDONLY | os.O_CLOEXEC | os.O_LARGEFILE))


def mark(group, change, path):
    checked(libc.fanotify_mark(group, ctypes.c_uint(change), ctypes.c_uint64(OPEN_PERM), AT_FDCWD, path))


def open_folder(path: bytes) -> int:
    folder = os.open("/", os.O_PATH)
    for name in filter(None, path.split(b"/")):
        parent, folder = folder, os.open(name, os.O_PATH | os.O_NOFOLLOW | os.O_DIRECTORY, dir_fd=folder)
        os.close(parent)
    return folder


def start_time(pid):
    with open(f"/proc/{pid}/stat", encoding="latin1") as file:
        return file.read().rpartition(")")[2].split()[19]


def pid_namespace(pid):
    return os.readlink(f"/proc/{pid}/ns/pid")


def say(line):
    # Nobody reads it any more if the node has died.
    with contextlib.suppress(BrokenPipeError):
        os.write(1, line + b"\n")


class Gate:
    def __init__(self, pid, started):
        self.node = os.getppid()
        self.sandbox = pidfd_open(pid)
        self.namespace = pid_namespace(pid)
        if start_time(pid) != started:
            raise ProcessLookupError("the sandbox has ended")
        self.group = new_group()
        # The files that are not complete, by inode number.
        self.paths = {}
        # Descriptors of the calls that wait, by inode number.
        self.waiting = {}
        # Open while one piece of the input is read, because thousands of files share a folder.
        self.folders: dict[bytes, int] = {}
        self.problem = b""
        self.refuses = False
        self.has_taken_over = False

    def answer(self, descriptor, decision):
        try:
            os.write(self.group, ANSWER.pack(descriptor, decision))
        except OSError as error:
            if decision == DENY_WITH_ERROR and error.errno == errno.EINVAL:
                # Older kernels know only EPERM.
                return self.answer(descriptor, DENY)
            if error.errno != errno.ENOENT:
                raise

    def is_inside(self, pid):
        try:
            return pid != self.node and pid_namespace(pid) == self.namespace
        except OSError:
            # It was killed while it waited.
            return False

    def on_open(self, descriptor, pid):
        inode = os.fstat(descriptor).st_ino
        # Only files that are not complete raise events. One may have been completed just now.
        if (inode in self.paths or self.has_taken_over) and self.is_inside(pid):
            if not self.refuses:
                if inode not in self.waiting:
                    say(self.paths[inode])
                self.waiting.setdefault(inode, []).append(descriptor)
                return
            self.answer(descriptor, DENY_WITH_ERROR)
        else:
            self.answer(descriptor, ALLOW)
        os.close(descriptor)

    def read_events(self):
        try:
            events = os.read(self.group, 64 * EVENT.size)
        except OSError as error:
            # The kernel has refused a call for which there was no descriptor.
            if error.errno in (errno.EMFILE, errno.ENFILE):
                return
            raise
        for event in EVENT.iter_unpack(events):
            self.on_open(*event[5:])

    @contextlib.contextmanager
    def opened(self, path: bytes) -> "Iterator[tuple[int, bytes]]":
        """Gives the inode number of a file, and a name for it that nobody can lead elsewhere."""
        folder, _, name = path.rpartition(b"/")
        if folder not in self.folders:
            self.folders[folder] = open_folder(folder)
        file = os.open(name, os.O_PATH | os.O_NOFOLLOW, dir_fd=self.folders[folder])
        try:
            info = os.fstat(file)
            if not stat.S_ISREG(info.st_mode):
                raise PermissionError("it is a link or no regular file")
            yield info.st_ino, b"/proc/self/fd/%d" % file
        finally:
            os.close(file)

    def hold(self, path):
        try:
            with self.opened(path) as (inode, name):
                mark(self.group, ADD, name)
                self.paths[inode] = path
        except OSError as error:
            self.problem = f"a file cannot be held: {error.strerror or error}".encode()

    def release(self, path):
        with self.opened(path) as (inode, name):
            if self.paths.pop(inode, None) is not None:
                mark(self.group, REMOVE, name)
                self.end_wait(inode, ALLOW)

    def end_wait(self, inode, decision):
        for descriptor in self.waiting.pop(inode, ()):
            self.answer(descriptor, decision)
            os.close(descriptor)

    def refuse(self):
        self.refuses = True
        for inode in list(self.waiting):
            self.end_wait(inode, DENY_WITH_ERROR)

    def on_line(self, line):
        if line.startswith(b"+"):
            self.hold(line[1:])
        elif line.startswith(b"-"):
            self.release(line[1:])
        elif line == b"ready?":
            say(self.problem)
            self.problem = b""
        elif line == b"refuse":
            self.refuse()
        elif line == b"open":
            os._exit(0)

    def run(self, has_input=True):
        """Answers until the sandbox has ended."""
        sources = select.poll()
        for source in (self.group, self.sandbox, *([0] if has_input else [])):
            sources.register(source, select.POLLIN)
        rest = b""
        while True:
            ready = {source for source, _ in sources.poll()}
            if self.sandbox in ready:
                return
            if self.group in ready:
                self.read_events()
            if 0 in ready:
                data = os.read(0, 1 << 16)
                *lines, rest = (rest + data).split(b"\n")
                for line in lines:
                    self.on_line(line)
                while self.folders:
                    os.close(self.folders.popitem()[1])
                if not data:
                    sources.unregister(0)
                    self.refuse()

    def take_over(self, descriptors):
        """Refuses everything after the death of the process that answered."""
        self.refuses = self.has_taken_over = True
        # The kernel knows the calls that wait by the descriptors that the dead process had.
        for descriptor in range(descriptors):
            self.answer(descriptor, DENY_WITH_ERROR)
        self.run(has_input=False)


def survive():
    """Neither the host's lack of memory nor a signal to all processes of the node must end this early."""
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    # Root in a container may not do this.
    with contextlib.suppress(OSError), open("/proc/self/oom_score_adj", "w", encoding="latin1") as file:
        file.write("-1000")


def allow_waiting():
    """Returns how many calls can wait at a time. Each takes a descriptor, and the kernel refuses those beyond."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    count = MAX_WAITING if most == resource.RLIM_INFINITY else min(most, MAX_WAITING)
    resource.setrlimit(resource.RLIMIT_NOFILE, (count, most))
    return count


def read_line():
    line = b""
    while not line.endswith(b"\n"):
        byte = os.read(0, 1)
        if not byte:
            sys.exit()
        line += byte
    return line.decode()


def main():
    survive()
    descriptors = allow_waiting()
    pid, started = read_line().split()
    gate = Gate(int(pid), started)
    child = os.fork()
    if child == 0:
        try:
            say(b"")
            gate.run()
            os._exit(0)
        finally:
            os._exit(1)
    if os.waitpid(child, 0)[1] != 0:
        say(b"broken")
        gate.take_over(descriptors)


try:
    if sys.argv[1:] == ["probe"]:
        pidfd_open(os.getpid())
        # Folders raise no such events, so this holds up nobody.
        mark(new_group(), ADD, b"/")
        print()
    else:
        main()
except Exception as error:
    print(" ".join(str(error).split()) or type(error).__name__)
