"""Decides system calls that Landlock does not cover, mostly for a job with the node's own uid.

Seccomp holds such a call and asks here. A job can change its memory and descriptors meanwhile, so a call that depends on
them is never let through on its word: this process makes it, with a copy of the arguments that it has checked.
"""

from __future__ import annotations

import ctypes
import errno
import os
import re
import select
import socket
import stat
import struct
import threading
from contextlib import ExitStack, suppress
from typing import Any

import tree
from confine import DUMPABLE, NO_NEW_PRIVILEGES, Filter, call, libc, prctl

SECCOMP = {"x86_64": 317, "aarch64": 277}
PIDFD_OPEN, PIDFD_GETFD = 434, 438
SET_FILTER, NEW_LISTENER, WAIT_KILLABLE = 1, 8, 32
ALLOW_ALL = struct.pack("HBBI", 6, 0, 0, 0x7FFF0000)
# SECCOMP_IOCTL_NOTIF_* of linux/seccomp.h.
RECEIVE, SEND, IS_VALID, ADD_DESCRIPTOR = 0xC0502100, 0xC0182101, 0x40082102, 0x40182103
CONTINUE = 1
AT_FDCWD, AT_SYMLINK_NOFOLLOW = -100, 0x100
MAX_PATH_BYTES, MAX_ADDRESS_BYTES = 4096, 128
MAX_THREADS = 256


def require(is_allowed: object, code: int = errno.EPERM) -> None:
    if not is_allowed:
        raise OSError(code, os.strerror(code))


def signed(value: int) -> int:
    return ctypes.c_int(value).value


def is_of_job(pid: int) -> bool:
    process = tree.describe(pid)
    require(process, errno.ESRCH)
    while process is not None and process.parent != os.getpid():
        process = tree.describe(process.parent)
    return process is not None


class HeldCall(ExitStack):
    """Its methods named `on_` return the call's result, or None if the kernel is to make the call."""

    def __init__(self, listener: int, notification: bytes, folders: tuple[str, ...]) -> None:
        super().__init__()
        self.listener, self.folders = listener, folders
        self.id, self.thread, self.number, *self.args = struct.unpack("=QI4xi12x6Q", notification)

    def answer(self, name: str) -> None:
        self.name = name
        try:
            with self:
                result = getattr(self, f"on_{name}")(*self.args)
            answer = (0, 0, CONTINUE) if result is None else (result, 0, 0)
        except Exception as error:
            answer = (0, -(getattr(error, "errno", None) or errno.EINVAL), 0)
        with suppress(OSError):
            call(libc.ioctl, self.listener, SEND, struct.pack("=QqiI", self.id, *answer))

    def keep(self, descriptor: int) -> int:
        self.callback(os.close, descriptor)
        # Otherwise the caller is gone, and its pid may be another's.
        call(libc.ioctl, self.listener, IS_VALID, struct.pack("Q", self.id))
        return descriptor

    def read(self, address: int, size: int) -> bytes:
        return os.pread(self.keep(os.open(f"/proc/{self.thread}/mem", os.O_RDONLY)), size, address)

    def own_file(self, at: int, path: int | bytes, flags: int = 0) -> bytes:
        """A name that stays with the file, if that is in a folder of the job."""
        if isinstance(path, int):
            path = self.read(path, MAX_PATH_BYTES) if path else b""
        process = b"/proc/%d/" % self.thread
        path = re.sub(rb"^/proc/self/", process, path.partition(b"\0")[0])
        start = process + (b"cwd" if signed(at) == AT_FDCWD else b"fd/%d" % signed(at))
        mode = os.O_PATH | (os.O_NOFOLLOW if path and flags & AT_SYMLINK_NOFOLLOW else 0)
        name = f"/proc/self/fd/{self.keep(os.open(os.path.join(start, path) if path else start, mode))}"
        place, found = os.readlink(name), os.stat(name)
        is_scratch = stat.S_ISREG(found.st_mode) and (os.path.dirname(place) == "/dev/shm" or found.st_nlink == 0)
        require(f"{place}/".startswith(self.folders) or is_scratch)
        return name.encode()

    def on_fchmodat(self, at: int, path: int, mode: int, *_: int) -> int:
        return call(libc.chmod, self.own_file(at, path), mode & 0o1777)

    def on_chmod(self, path: int, mode: int, *_: int) -> int:
        return self.on_fchmodat(AT_FDCWD, path, mode)

    def on_fchmod(self, file: int, mode: int, *_: int) -> int:
        return self.on_fchmodat(file, 0, mode)

    def on_fchownat(self, at: int, path: int, uid: int, gid: int, flags: int, *_: int) -> int:
        return call(libc.chown, self.own_file(at, path, flags), uid, gid)

    def on_chown(self, path: int, uid: int, gid: int, *_: int) -> int:
        return self.on_fchownat(AT_FDCWD, path, uid, gid, 0)

    def on_lchown(self, path: int, uid: int, gid: int, *_: int) -> int:
        return self.on_fchownat(AT_FDCWD, path, uid, gid, AT_SYMLINK_NOFOLLOW)

    def on_fchown(self, file: int, uid: int, gid: int, *_: int) -> int:
        return self.on_fchownat(file, 0, uid, gid, 0)

    def times(self, address: int) -> bytes | None:
        return self.read(address, 32).ljust(32, b"\0") if address else None

    def on_utimensat(self, at: int, path: int, times: int, flags: int, *_: int) -> int:
        return call(libc.utimensat, AT_FDCWD, self.own_file(at, path, flags), self.times(times), 0)

    def on_utimes(self, path: int, times: int, *_: int) -> int:
        """Also `utime`, which differs only in the format of the times."""
        return call(libc.syscall, self.number, self.own_file(AT_FDCWD, path), self.times(times))

    def on_truncate(self, path: int, length: int, *_: int) -> int:
        return call(libc.truncate, self.own_file(AT_FDCWD, path), length)

    def own_entry(self, at: int, pointer: int) -> bytes:
        folder, name = os.path.split(self.read(pointer, MAX_PATH_BYTES).partition(b"\0")[0].rstrip(b"/"))
        require(name)
        return self.own_file(at, folder or b".") + b"/" + name

    def on_renameat2(self, at: int, old: int, to: int, new: int, flags: int, *_: int) -> int | None:
        """Before Linux 5.19, Landlock lets no file move to another directory. Outside the job's folders it still decides."""
        try:
            source, target = self.own_entry(at, old), self.own_entry(to, new)
        except OSError:
            return None
        if self.name.startswith("link"):
            return call(libc.link, source, target)
        return call(libc.renameat2, AT_FDCWD, source, AT_FDCWD, target, flags)

    def on_renameat(self, at: int, old: int, to: int, new: int, *_: int) -> int | None:
        return self.on_renameat2(at, old, to, new, 0)

    def on_rename(self, old: int, new: int, *_: int) -> int | None:
        return self.on_renameat2(AT_FDCWD, old, AT_FDCWD, new, 0)

    on_link = on_rename

    def on_linkat(self, at: int, old: int, to: int, new: int, flags: int, *_: int) -> int | None:
        # Its flags follow links, which may lead anywhere.
        return None if signed(flags) else self.on_renameat2(at, old, to, new, 0)

    def on_kill(self, target: int, *_: int) -> None:
        pid = signed(target)
        if pid > 0:
            require(is_of_job(pid))
        elif pid < 0:
            # The job has sessions of its own, and so no group with other processes.
            require(any(each.group == -pid for each in tree.descendants()), errno.ESRCH)

    def on_terminal(self, master: int, _request: int, flags: int, *_: int) -> int:
        """Opens the other end of the job's own pty. A rule for /dev/pts would open the owner's terminals too."""
        (index,) = re.findall(rb"tty-index:\s*(\d+)", tree.read(self.thread, f"fdinfo/{signed(master)}"))
        terminal = self.keep(os.open(b"/dev/pts/" + index, os.O_RDWR | os.O_NOCTTY))
        # The number may have gone to another pty before it was opened.
        require(re.search(rb"tty-index:\s*%b\n" % index, tree.read(self.thread, f"fdinfo/{signed(master)}")))
        request = struct.pack("=QIIII", self.id, 0, terminal, 0, flags & os.O_CLOEXEC)
        return call(libc.ioctl, self.listener, ADD_DESCRIPTOR, request)

    def on_connect(self, descriptor: int, pointer: int, size: int, *_: int) -> int:
        """Through the sockets of tmux or `systemd --user`, a job could run anything as the owner."""
        require(0 <= signed(size) <= MAX_ADDRESS_BYTES, errno.EINVAL)
        address = self.read(pointer, signed(size))
        (pid,) = re.findall(rb"\nTgid:\s*(\d+)", tree.read(self.thread, "status"))
        process = self.keep(call(libc.syscall, PIDFD_OPEN, int(pid), 0))
        theirs = self.keep(call(libc.syscall, PIDFD_GETFD, process, descriptor, 0))
        family, path = address[:2], address[2:]
        if family == struct.pack("H", socket.AF_UNIX):
            if path.startswith(b"\0"):
                require(holds_abstract_socket(path), errno.ECONNREFUSED)
            else:
                address = family + self.own_file(AT_FDCWD, path)
        return call(libc.connect, theirs, address, len(address))


def holds_abstract_socket(name: bytes) -> bool:
    """Whether every socket that listens under this name is the job's."""
    line = rb"^\S+ \S+ \S+ (?:00010000 \S+|\S+ 0002) \S+ +(\d+) %b$" % re.escape(name.replace(b"\0", b"@"))
    sockets = {f"socket:[{int(inode)}]" for inode in re.findall(line, tree.read(os.getpid(), "net/unix"), re.M)}
    held = set()
    for process in tree.descendants() if sockets else []:
        with suppress(OSError):
            for entry in list(os.scandir(f"/proc/{process.pid}/fd")):
                with suppress(OSError):
                    held.add(os.readlink(entry))
    return bool(sockets) and sockets <= held


def make_listener(instructions: bytes) -> int:
    number, program = SECCOMP.get(os.uname().machine, -1), ctypes.byref(Filter(len(instructions) // 8, instructions))
    try:
        return call(libc.syscall, number, SET_FILTER, NEW_LISTENER | WAIT_KILLABLE, program)
    except OSError:
        # Before Linux 5.19.
        return call(libc.syscall, number, SET_FILTER, NEW_LISTENER, program)


def probe() -> list[str]:
    """Yama and the seccomp profiles of containers forbid some of this."""
    found = []
    readable, writable = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(writable)
        os._exit(len(os.read(readable, 1)))
    with suppress(OSError):
        prctl(NO_NEW_PRIVILEGES, 1)
        make_listener(ALLOW_ALL)
        found.append("listener")
        os.open(f"/proc/{child}/mem", os.O_RDONLY)
        found.append("memory")
        call(libc.syscall, PIDFD_GETFD, call(libc.syscall, PIDFD_OPEN, child, 0), readable, 0)
        found.append("descriptors")
    os.close(writable)
    os.wait()
    return found


def serve(listener: int, config: dict[str, Any]) -> None:
    folders = tuple(f"{os.path.realpath(path)}/" for path in config["rules"]["own"] + config["rules"]["shared"])
    if "uid" in config:
        # For this thread only, which then has the job's rights to files.
        libc.setfsgid(config["uid"])
        libc.setfsuid(config["uid"])
        prctl(DUMPABLE, 1)
    waiting = select.poll()
    waiting.register(listener, select.POLLIN)
    while waiting.poll()[0][1] & select.POLLIN:
        notification = ctypes.create_string_buffer(80)
        try:
            call(libc.ioctl, listener, RECEIVE, notification)
        except OSError:
            continue
        held = HeldCall(listener, notification.raw, folders)
        name = config["broker"]["calls"][str(held.number)]
        # A connection can take minutes.
        if name == "connect" and threading.active_count() < MAX_THREADS:
            with suppress(RuntimeError):
                threading.Thread(target=held.answer, args=(name,), daemon=True).start()
                continue
        held.answer(name)
