"""Becomes a program in a running sandbox.

It starts as root outside of the sandbox, forks into its PID namespace, and joins the other namespaces. Then it gives up
every right before it reads or runs anything that belongs to the job. All that it needs of Python is imported before, since a
job can have a root folder of its own, with other libraries at the places of the host's.

Arguments: `root` or `userns`, a task, pid and start time of the sandbox's first process, the program's root folder, its user,
further groups separated by commas, its working directory, and the program with its arguments. Descriptor 3 gives it its
environment and takes its confirmation, and descriptor 4 gives it the filter of system calls.

With `userns` it is root only in a user namespace, and starts in a copy of the host's mount namespace. It becomes the job's user
by joining the user namespace of descriptor 5.

The task is `run`, `first` for a sandbox's first program, `feed`, which runs it with a pipe on stdin, `beneath`, which hides the
mounts of shared directories from it, `find`, which only looks for the program, or `serve`.
Then the program is a file of Swarm's on the host whose function `main` runs here, and its arguments are
further folders with modules. It imports everything before, so the job's root folder needs no Python.
"""

# `signal` would import `enum`, which takes a quarter of this program's time.
import _signal as signal
import ctypes
import errno
import os
import sys

ENVIRONMENT, FILTER, USER_NAMESPACE, INPUT_WRITER = 3, 4, 5, 9
# The mount namespace comes last, because /proc is the host's until then.
NAMESPACES = ("net", "ipc", "uts", "cgroup", "time", "mnt")
SET_PARENT_DEATH_SIGNAL, SET_SECCOMP, DROP_BOUNDING, SET_NO_NEW_PRIVILEGES = 1, 22, 24, 38
SECCOMP_FILTER = 2
SET_DUMPABLE = 4
REMOUNT_READ_ONLY, ALL_PRIVATE = 0x1021, 0x44000
CLONE_NEWNS = 0x20000
DETACH = 2
LANDLOCK_CREATE, LANDLOCK_RESTRICT, SCOPE_ABSTRACT_SOCKETS = 444, 446, 1
CAPABILITIES_VERSION = 0x20080522
# What shells return for a folder that cannot be entered, for a program that cannot be executed, and for one that does not exist.
NOT_STARTED, NOT_EXECUTABLE, NOT_FOUND = 125, 126, 127

libc = ctypes.CDLL(None, use_errno=True)


class SeccompProgram(ctypes.Structure):
    _fields_ = [("length", ctypes.c_ushort), ("filter", ctypes.c_char_p)]


def check(what, result):
    if result < 0:
        raise OSError(ctypes.get_errno(), f"{what}: {os.strerror(ctypes.get_errno())}")


def prctl(what, option, *args):
    values = [ctypes.c_ulong(arg) if isinstance(arg, int) else arg for arg in args]
    check(what, libc.prctl(option, *values, *[ctypes.c_ulong(0)] * (4 - len(values))))


def start_time(pid):
    with open(f"/proc/{pid}/stat", "rb") as file:
        return file.read().rpartition(b")")[2].split()[19].decode()


def start_pids_at_random() -> None:
    """Every new PID namespace counts from 1, so a resumed program would overwrite the files that it named after its pids."""
    try:
        with open("/proc/sys/kernel/pid_max", "rb") as limit, open("/proc/sys/kernel/ns_last_pid", "wb", buffering=0) as last:
            last.write(b"%d" % (int.from_bytes(os.urandom(4), "big") % int(limit.read())))
    except OSError:
        # A kernel without CONFIG_CHECKPOINT_RESTORE, or a container with a read-only /proc/sys.
        pass


def is_shared(pid, name):
    """Whether the sandbox has no namespace of this kind of its own. Kernels without the kind have no file for it."""
    own = f"/proc/self/ns/{name}"
    return not os.path.exists(own) or os.path.samefile(own, f"/proc/{pid}/ns/{name}")


def join(pid, started):
    """Joins the namespaces of the sandbox."""
    paths = [f"/proc/{pid}/ns/{name}" for name in NAMESPACES if not is_shared(pid, name)]
    namespaces = [os.open(path, os.O_RDONLY) for path in paths]
    if start_time(pid) != started:
        raise ProcessLookupError("the sandbox has ended")
    for namespace in namespaces:
        check("setns", libc.setns(namespace, 0))
        os.close(namespace)


def leave_shared_directories() -> None:
    """Moves to a copy of the mount namespace that has no mounts of shared directories, now or later."""
    check("unshare", libc.unshare(CLONE_NEWNS))
    check("mount", libc.mount(None, b"/", None, ctypes.c_ulong(ALL_PRIVATE), None))
    while True:
        with open("/proc/self/mountinfo", "rb") as mounts:
            rows = [line.split(b" ") for line in mounts if b" - fuse.swarm-shared " in line]
        if not rows:
            return
        # One may lie below another.
        place = os.open(unescaped(min((row[4] for row in rows), key=len)), os.O_PATH)
        # The job may have changed the path meanwhile.
        if mount_number(place) not in (row[0] for row in rows):
            raise OSError("a shared directory has moved")
        check("umount", libc.umount2(b"/proc/self/fd/%d" % place, DETACH))
        os.close(place)


def unescaped(mount_point: bytes) -> bytes:
    """Decodes a path of mountinfo without a codec, since none can be imported in the sandbox."""
    start, *escaped = mount_point.split(b"\\")
    return start + b"".join(bytes([int(part[:3], 8)]) + part[3:] for part in escaped)


def mount_number(descriptor: int) -> bytes:
    with open(f"/proc/self/fdinfo/{descriptor}", "rb") as info:
        return info.read().split(b"mnt_id:")[1].split()[0]


def apparmor_profile(pid):
    """None without AppArmor. The file has a profile and its mode, such as `bwrap (enforce)`."""
    try:
        with open(f"/proc/{pid}/attr/apparmor/current", "rb") as file:
            return file.read().strip().rsplit(b" (", 1)[0]
    except OSError:
        return None


def take_profile(pid):
    """Takes bwrap's AppArmor profile, so that the owner's policy confines the program as if bwrap had started it."""
    profile = apparmor_profile(pid)
    if profile not in (None, apparmor_profile("self")):
        with open("/proc/self/attr/apparmor/current", "wb", buffering=0) as file:
            file.write(b"changeprofile " + profile)


def protect_python():
    """The job can reach this Python through /proc/self/exe, and its file may belong to the node's user, which is the job's."""
    with open("/proc/self/exe", "rb") as python:
        number = mount_number(python.fileno())
    with open("/proc/self/mountinfo", "rb") as mounts:
        place = unescaped(next(line.split()[4] for line in mounts if line.split()[0] == number))
    # A user namespace may not clear these.
    kept = os.statvfs(place).f_flag & (os.ST_NOSUID | os.ST_NODEV)
    check("remount", libc.mount(None, place, None, ctypes.c_ulong(REMOUNT_READ_ONLY | kept), None))


def hide_abstract_sockets():
    """In the host's network, its X server and D-Bus would take the job for the node's user. It takes Linux 6.12 to stop that."""
    scope = (ctypes.c_uint64 * 3)(0, 0, SCOPE_ABSTRACT_SOCKETS)
    rules = libc.syscall(LANDLOCK_CREATE, scope, ctypes.c_size_t(ctypes.sizeof(scope)), 0)
    if rules >= 0:
        check("Landlock", libc.syscall(LANDLOCK_RESTRICT, rules, 0))
        os.close(rules)


def give_up_rights(user, groups, is_userns):
    """Becomes the job's user, for good."""
    if is_userns:
        # Otherwise the job could write to this process before it has its filter. A change of the uid has the same effect.
        prctl("not dumpable", SET_DUMPABLE, 0)
        check("setns", libc.setns(USER_NAMESPACE, 0))
        os.close(USER_NAMESPACE)
    else:
        os.setgroups(groups)
    for capability in range(64):
        if libc.prctl(DROP_BOUNDING, ctypes.c_ulong(capability), *[ctypes.c_ulong(0)] * 3) < 0:
            break
    os.setresgid(user, user, user)
    os.setresuid(user, user, user)
    header, nothing = (ctypes.c_uint32 * 2)(CAPABILITIES_VERSION, 0), (ctypes.c_uint32 * 6)()
    check("capset", libc.capset(header, nothing))
    prctl("no new privileges", SET_NO_NEW_PRIVILEGES, 1)
    # The kernel forgets this when the user changes. If the parent has died before, the sandbox's first process took its place.
    prctl("death of the parent", SET_PARENT_DEATH_SIGNAL, int(signal.SIGKILL))
    if os.getppid() != 0:
        sys.exit(NOT_STARTED)


def read_all(descriptor):
    parts = iter(lambda: os.read(descriptor, 1 << 16), b"")
    return b"".join(parts)


def forbid_calls(instructions):
    if instructions:
        program = SeccompProgram(len(instructions) // 8, instructions)
        prctl("seccomp", SET_SECCOMP, SECCOMP_FILTER, ctypes.byref(program))


def load(file, *folders):
    import importlib

    sys.path[:0] = [os.path.dirname(file), *folders]
    # The host's files belong to root.
    sys.dont_write_bytecode = True
    return importlib.import_module(os.path.splitext(os.path.basename(file))[0])


def serve(module, environment):
    os.environb.clear()
    os.environb.update(environment)
    # The job's root folder can have other versions of the same modules.
    sys.path.clear()
    sys.exit(module.main())


def paths_of(program, environment):
    """Where a program can be, as a shell looks for it."""
    folders = environment.get(b"PATH", b"/usr/bin:/bin").split(b":")
    return [program] if b"/" in program else [os.path.join(folder or b".", program) for folder in folders]


def find(argv, environment):
    files = list(filter(os.path.isfile, paths_of(os.fsencode(argv[0]), environment)))
    if not files:
        sys.exit(NOT_FOUND)
    sys.exit(0 if any(os.access(file, os.X_OK) for file in files) else NOT_EXECUTABLE)


def become(argv, environment):
    """Says why if that fails, as a shell does."""
    problem = errno.ENOENT
    for path in paths_of(os.fsencode(argv[0]), environment):
        try:
            os.execve(path, argv, environment)
        except OSError as error:
            if error.errno == errno.ENOEXEC:
                # A script without `#!` is one for the shell.
                os.execve("/bin/sh", ["sh", path, *argv[1:]], environment)
            if error.errno not in (errno.ENOENT, errno.ENOTDIR):
                problem = error.errno
    is_missing = problem == errno.ENOENT
    print(f"exec: {argv[0]}: {'not found' if is_missing else os.strerror(problem)}", file=sys.stderr)
    sys.exit(NOT_FOUND if is_missing else NOT_EXECUTABLE)


def make_input_pipe() -> int:
    """Returns the reading end. Node cannot receive a descriptor, so it opens the other end through /proc."""
    readable, writable = os.pipe()
    # For programs that open /dev/stdin as the job's user.
    os.fchmod(readable, 0o644)
    os.dup2(writable, INPUT_WRITER)
    os.close(writable)
    return readable


def fork_and_wait(input_pipe: "int | None") -> None:
    """Returns in the child. The parent ends as the child does: nsenter would turn a signal that it ignores into exit code 1."""
    try:
        child = os.fork()
    except OSError as error:
        sys.exit(f"cannot start a process in the sandbox: {error.strerror}")
    if input_pipe is not None:
        if child == 0:
            os.dup2(input_pipe, 0)
        else:
            # The node closes this socket once it has the pipe.
            os.read(0, 1)
        os.close(input_pipe)
        os.close(INPUT_WRITER)
    if child == 0:
        return
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    status = os.waitpid(child, 0)[1]
    if os.WIFEXITED(status):
        os._exit(os.WEXITSTATUS(status))
    number = os.WTERMSIG(status)
    if number != signal.SIGKILL:
        signal.signal(number, signal.SIG_DFL)
    os.kill(os.getpid(), number)
    os._exit(128 + number)


def main(level, task, pid, started, root, user, groups, folder, *argv):
    fork_and_wait(make_input_pipe() if task == "feed" else None)
    if task == "first":
        start_pids_at_random()
    module = load(*argv) if task == "serve" else None
    try:
        if level == "userns":
            protect_python()
        is_exposed = level == "userns" and is_shared(pid, "net")
        take_profile(pid)
        # Modules would come from the sandbox, and Python imports some by itself, as for a traceback.
        finders, sys.meta_path = sys.meta_path, []
        join(int(pid), started)
        if task == "beneath":
            leave_shared_directories()
        if root != "/":
            os.chroot(root)
        os.chdir("/")
        give_up_rights(int(user), [int(group) for group in groups.split(",") if group], level == "userns")
        sys.meta_path = finders
        if is_exposed:
            hide_abstract_sockets()
    except OSError as error:
        sys.exit(f"cannot enter the sandbox as the job's user: {error.strerror or error}")
    variables = read_all(ENVIRONMENT).split(b"\0")[:-1]
    forbidden = read_all(FILTER)
    try:
        if root != "/":
            # Images name folders that they do not have, and Docker makes them.
            os.makedirs(folder, exist_ok=True)
        os.chdir(folder)
    except OSError as error:
        sys.exit(f"cannot enter {folder}: {error.strerror}")
    # These are ignored here, and the program would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ, signal.SIGTERM):
        signal.signal(number, signal.SIG_DFL)
    forbid_calls(forbidden)
    os.write(ENVIRONMENT, b"started\n")
    os.close(ENVIRONMENT)
    os.close(FILTER)
    environment = dict(variable.split(b"=", 1) for variable in variables)
    if module is not None:
        serve(module, environment)
    (find if task == "find" else become)(argv, environment)


main(*sys.argv[1:])
