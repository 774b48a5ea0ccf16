"""Starts a program for somebody who has attached to the job, with or without a terminal, and ends it with its session.

It uses little of Python's library, because somebody waits for a prompt.
"""

import fcntl
import os
import signal
import struct
import termios

# Where terminals are described. A program that does not know its terminal has no colours, or does not start.
TERMINFO = ("/etc/terminfo", "/lib/terminfo", "/usr/share/terminfo", "/usr/lib/terminfo")
KNOWN_TERMINAL = "xterm-256color"
SHELLS = ("/bin/bash", "/usr/bin/bash", "/bin/sh")
# What shells return for a program that cannot be executed, and for one that does not exist.
NOT_EXECUTABLE, NOT_FOUND = 126, 127
# The same number on all architectures.
SYS_PIDFD_OPEN = 434


# What a process calls to become a program.
execute = os.execvpe


def pidfd_open(pid: int) -> int:
    """conda's Pythons are built for old kernels, and lack `os.pidfd_open`."""
    if hasattr(os, "pidfd_open"):
        return os.pidfd_open(pid)
    import ctypes

    fd: int = ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, (SYS_PIDFD_OPEN, pid, 0)))
    if fd < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return fd


class Session:
    """A running program.

    `input`, `output` and `errors` are descriptors of its pipes. With a terminal, the first two are the terminal's other
    end, and there is no third. `end` is readable once the program has ended.
    """

    def __init__(self, pid, descriptors, terminal):
        self.pid, self.terminal = pid, terminal
        self.input, self.output, self.errors = descriptors
        self.end = pidfd_open(pid)
        for descriptor in {*descriptors} - {None}:
            os.set_blocking(descriptor, False)

    def resize(self, rows, columns):
        resize(self.terminal, rows, columns)

    def signal(self, number):
        """Sends a signal to the program, or to what its terminal has in the foreground."""
        try:
            os.killpg(self.pid if self.terminal is None else os.tcgetpgrp(self.terminal), number)
        except OSError:
            pass

    def exit_code(self):
        """The exit code of a program that has ended, or the negative number of the signal that ended it."""
        os.close(self.end)
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])

    def close_input(self):
        os.close(self.input)
        self.input = None

    def close(self):
        """Closes the pipes or the terminal."""
        for descriptor in {self.input, self.output, self.errors} - {None}:
            os.close(descriptor)

    def hang_up(self):
        """Ends what the program has left in its session, as a closed terminal does. `nohup`, `setsid` and tmux survive."""
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open(f"/proc/{pid}/stat") as stat:
                    session = int(stat.read().rpartition(")")[2].split()[3])
                if session == self.pid:
                    os.kill(int(pid), signal.SIGHUP)
                    os.kill(int(pid), signal.SIGCONT)
            except (OSError, IndexError):
                pass


def start(argv, variables, size=None):
    """Starts a program, or a shell if `argv` is empty. `size` are the rows and columns of its terminal, if it has one."""
    argv = argv or [next(filter(os.path.exists, SHELLS))]
    variables = {**os.environ, **variables}
    if os.environ.get("SWARM_ROOT"):
        # See `_swarm_dev/activity.py`.
        variables["_SWARM_SHELL"] = os.environ["SWARM_ROOT"]
    if size is None:
        terminal = None
        theirs, ours = zip(os.pipe(), os.pipe()[::-1], os.pipe()[::-1])
        # `_swarm_debug` leaves pdb alone if it reads this pipe.
        variables["_SWARM_INPUT_INODE"] = str(os.fstat(theirs[0]).st_ino)
    else:
        variables["TERM"] = known_terminal(variables.get("TERM", ""))
        terminal, inside = os.openpty()
        theirs, ours = [inside] * 3, [terminal, terminal, None]
        resize(terminal, *size)
    pid = os.fork()
    if pid == 0:
        become(argv, variables, theirs, terminal is not None)
    for descriptor in set(theirs):
        os.close(descriptor)
    return Session(pid, ours, terminal)


def resize(terminal, rows, columns):
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))


def become(argv, variables, descriptors, has_terminal):
    """Replaces this process by the program. If that fails, it says why on standard error, as a shell does."""
    code = NOT_EXECUTABLE
    try:
        os.setsid()
        # Python's descriptors close when the program starts, and these copies stay open.
        for number, descriptor in enumerate(descriptors):
            os.dup2(descriptor, number)
        if has_terminal:
            fcntl.ioctl(0, termios.TIOCSCTTY, 0)
        # Python ignores these, and programs would inherit that.
        for number in (signal.SIGPIPE, signal.SIGXFSZ):
            signal.signal(number, signal.SIG_DFL)
        execute(argv[0], argv, variables)
    except OSError as error:
        code = NOT_FOUND if isinstance(error, FileNotFoundError) else NOT_EXECUTABLE
        os.write(2, f"{argv[0]}: {error.strerror}\r\n".encode())
    finally:
        os._exit(code)


def known_terminal(name):
    """The terminal's name if this machine has its description, or else that of a similar one."""
    folders = (os.path.join(root, name[:1], name) for root in TERMINFO)
    return name if "/" not in name and name and any(map(os.path.exists, folders)) else KNOWN_TERMINAL
