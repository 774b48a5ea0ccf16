"""Makes the mount namespace of a confined node show exactly the given grants. `mounts.ts` says what goes in and out.

It runs as root. The node can change its outputs meanwhile, so no link is followed in either namespace.
"""

from __future__ import annotations

import contextlib
import ctypes
import errno
import functools
import json
import os
import re
import resource
import signal
import stat
import sys
import time
from collections.abc import Iterator

OPEN_TREE, MOVE_MOUNT, FSOPEN, FSCONFIG, FSMOUNT, MOUNT_SETATTR = 428, 429, 430, 431, 432, 442
AT_EMPTY_PATH, AT_RECURSIVE, OPEN_TREE_CLONE, MOVE_BY_FDS = 0x1000, 0x8000, 1, 0x44
READ_ONLY, NO_SUID, NO_DEVICES, NO_DIR_TIMES, MAPPED_IDS = 1, 2, 4, 0x80, 0x100000
CLONE_NEWNS, CLONE_NEWUSER, PRIVATE = 0x20000, 0x10000000, 1 << 18
SET_STRING, CREATE, DETACH, NO_FOLLOW, END_WITH_PARENT = 1, 6, 2, 8, 1
UID_SHIFT, SHIFTED_IDS = 0x70000000, 0x8000000
PAUSE_S = 2.0
NO_MAPPING = (
    "its file system, or one mounted below it, has no ID-mapped mounts{}. "
    "Use a directory on ext4, XFS or Btrfs, or submit from your own node, without sudo"
)

libc = ctypes.CDLL(None, use_errno=True)
# This stays the host's after the change of namespace.
PROC = os.open("/proc", os.O_PATH)


def check(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def call(*args: object) -> int:
    return check(libc.syscall(*[ctypes.c_long(arg) if isinstance(arg, int) else arg for arg in args]))


def read_proc(path: str) -> str:
    with open(os.open(path, os.O_RDONLY, dir_fd=PROC), "rb") as file:
        return os.fsdecode(file.read())


def mount_id(fd: int) -> str:
    return read_proc(f"self/fdinfo/{fd}").split("mnt_id:")[1].split()[0]


def mount_points(pid: int) -> dict[str, str]:
    rows = (line.split(" ") for line in read_proc(f"{pid}/mountinfo").split("\n") if line)
    return {row[0]: re.sub(r"\\(\d{3})", lambda match: chr(int(match[1], 8)), row[4]) for row in rows}


def down_to(path: str) -> list[str]:
    """/a and /a/b for /a/b."""
    return [] if path == "/" else [*down_to(os.path.dirname(path)), path]


def step(folder: int, path: str) -> int:
    fd = os.open(os.path.basename(path), os.O_PATH | os.O_NOFOLLOW, dir_fd=folder)
    if stat.S_IFMT(os.fstat(fd).st_mode) not in (stat.S_IFDIR, stat.S_IFREG):
        raise OSError(errno.EINVAL, f"{path} is neither a file nor a directory")
    return fd


def walk(path: str, create: bool = False) -> int:
    at = os.open("/", os.O_PATH)
    for part in down_to(path):
        parent = at
        try:
            if create:
                with contextlib.suppress(FileExistsError):
                    os.mkdir(os.path.basename(part), dir_fd=parent)
            at = step(parent, part)
        finally:
            os.close(parent)
    return at


@functools.cache
def id_mapping(uid: int, *large_ids: int) -> int:
    """A user namespace that shifts ids as `grant.ts` says. There is room for one larger uid and gid, as LDAP has them."""
    read_end, write_end = os.pipe()
    child = os.fork()
    if child == 0:
        libc.prctl(END_WITH_PARENT, signal.SIGKILL)
        libc.unshare(CLONE_NEWUSER)
        os.close(write_end)
        signal.pause()
    os.close(write_end)
    try:
        os.read(read_end, 1)
        for name, large in zip(("uid_map", "gid_map"), large_ids):
            with open(f"/proc/{child}/{name}", "w") as file:
                file.write(f"0 {uid} 1\n1 {UID_SHIFT + 1} {SHIFTED_IDS - 1}\n{large} {UID_SHIFT} 1\n")
        return os.open(f"/proc/{child}/ns/user", os.O_RDONLY)
    finally:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)


def check_public(path: str) -> None:
    mode = os.lstat(path).st_mode
    needed = 0o5 if stat.S_ISDIR(mode) else 0o4
    if mode & needed != needed:
        raise OSError(errno.EACCES, NO_MAPPING.format(f", and not everybody can read {path}"))
    for name in os.listdir(path) if stat.S_ISDIR(mode) else []:
        check_public(os.path.join(path, name))


def set_attributes(tree: int, added: int, users: int = 0) -> None:
    call(MOUNT_SETATTR, tree, b"", AT_EMPTY_PATH | AT_RECURSIVE, (ctypes.c_uint64 * 4)(added, 0, PRIVATE, users), 32)


def clone(path: str, source: int, access: str, uid: int) -> int:
    # Without its sub-mounts, a directory would be uploaded in part.
    tree = call(OPEN_TREE, source, b"", OPEN_TREE_CLONE | AT_EMPTY_PATH | AT_RECURSIVE)
    # The node knows a grant without ID mapping by `nodiratime`.
    set_attributes(tree, NO_SUID | NO_DEVICES | (READ_ONLY | NO_DIR_TIMES if access == "read" else 0))
    info = os.fstat(source)
    users = id_mapping(uid, max(info.st_uid, SHIFTED_IDS), max(info.st_gid, SHIFTED_IDS))
    try:
        set_attributes(tree, MAPPED_IDS, users=users)
    except OSError as error:
        if access == "write":
            raise OSError(error.errno, NO_MAPPING.format("")) from error
        check_public(path)
    return tree


class Namespace:
    """Enters the node's mount namespace. It makes mount points only in the tmpfs that hide the host's directories."""

    def __init__(self, pid: int, uid: int) -> None:
        self._uid = uid
        self._host_devices = {line.split(" ")[2] for line in read_proc("self/mountinfo").split("\n") if line}
        check(libc.setns(os.open(f"/proc/{pid}/ns/mnt", os.O_RDONLY), CLONE_NEWNS))
        os.umask(0)

    def mount(self, tree: int, path: str) -> None:
        with self._parent(path) as parent:
            self._make(parent, path, stat.S_IFMT(os.fstat(tree).st_mode))
            call(MOVE_MOUNT, tree, b"", step(parent, path), b"", MOVE_BY_FDS)

    def unmount(self, number: str, path: str) -> None:
        parent = walk(os.path.dirname(path))
        # Without `fstat`, which would wait for stalled NFS.
        if mount_id(os.open(os.path.basename(path), os.O_PATH | os.O_NOFOLLOW, dir_fd=parent)) != number:
            raise OSError(errno.EBUSY, "another mount covers it. Restart the node")
        os.fchdir(parent)
        check(libc.umount2(os.fsencode(os.path.basename(path)), DETACH | NO_FOLLOW))
        if self._is_private(parent):
            self._remove(parent, path)

    def link(self, path: str, target: str) -> None:
        name = os.path.basename(path)
        with self._parent(path) as parent:
            with contextlib.suppress(OSError):
                if os.readlink(name, dir_fd=parent) == target:
                    return
            if self._is_private(parent):
                self._remove(parent, path)
                os.symlink(target, name, dir_fd=parent)

    @contextlib.contextmanager
    def _parent(self, path: str) -> Iterator[int]:
        """Opens the directory above a path, and lets the node reach it."""
        opened = [os.open("/", os.O_PATH)]
        try:
            for part in down_to(os.path.dirname(path)):
                parent = opened[-1]
                self._make(parent, part, stat.S_IFDIR)
                opened.append(step(parent, part))
                info = os.fstat(opened[-1])
                if info.st_mode & 1 or info.st_uid == self._uid or 0 <= info.st_uid - UID_SHIFT <= SHIFTED_IDS:
                    continue
                self._cover(opened[-1])
                opened.append(step(parent, part))
            yield opened[-1]
        finally:
            for fd in opened:
                os.close(fd)

    def _cover(self, folder: int) -> None:
        context = call(FSOPEN, b"tmpfs", 0)
        call(FSCONFIG, context, SET_STRING, b"mode", b"711", 0)
        call(FSCONFIG, context, CREATE, None, None, 0)
        call(MOVE_MOUNT, call(FSMOUNT, context, 0, NO_SUID | NO_DEVICES), b"", folder, b"", MOVE_BY_FDS)

    def _is_private(self, folder: int) -> bool:
        # Not `st_dev`, which differs for each subvolume of Btrfs.
        row = re.search(rf"^{mount_id(folder)} \d+ (\S+) .* - tmpfs ", read_proc("self/mountinfo"), re.MULTILINE)
        return row is not None and row[1] not in self._host_devices

    def _make(self, parent: int, path: str, kind: int) -> None:
        name = os.path.basename(path)
        with contextlib.suppress(FileNotFoundError):
            if stat.S_IFMT(os.lstat(name, dir_fd=parent).st_mode) == kind:
                return
        if not self._is_private(parent):
            return
        self._remove(parent, path)
        # The node can neither list nor write these, so it never takes one for an empty input or for an output.
        if kind == stat.S_IFDIR:
            os.mkdir(name, 0o711, dir_fd=parent)
        else:
            os.mknod(name, kind, dir_fd=parent)

    def _remove(self, parent: int, path: str) -> None:
        for remove in (os.unlink, os.rmdir):
            with contextlib.suppress(OSError):
                remove(os.path.basename(path), dir_fd=parent)


@contextlib.contextmanager
def paused(pid: int) -> Iterator[None]:
    """Keeps the node from noticing that a grant is gone for a moment."""
    tasks = os.open(f"{pid}/task", os.O_RDONLY, dir_fd=PROC)
    os.kill(pid, signal.SIGSTOP)
    try:
        deadline = time.monotonic() + PAUSE_S
        for task in os.listdir(tasks):
            with contextlib.suppress(OSError):
                while "\nState:\tT" not in read_proc(f"{pid}/task/{task}/status") and time.monotonic() < deadline:
                    time.sleep(0.001)
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def main() -> None:
    asked = json.load(sys.stdin.buffer)
    pid, uid = asked["pid"], asked["uid"]
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    problems: dict[str, str] = {}

    @contextlib.contextmanager
    def attempt(path: str) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            problems[path] = error.strerror or str(error)

    points, host_points = mount_points(pid), mount_points(os.getpid())
    # By mount id: path, access, device, inode and sub-mounts. The host may have changed any of them since.
    mounted = {number: [points[number], *row[1:]] for number, row in asked["mounted"].items() if number in points}
    current = {row[0]: row for row in mounted.values()}
    accesses = dict(sorted((grant["path"], grant["access"]) for grant in asked["grants"]))
    wanted: dict[str, list[object]] = {}
    trees: dict[str, int] = {}
    # Parents come first. All that can be slow or can fail happens before the namespace changes.
    for path, access in accesses.items():
        with attempt(path):
            source = walk(path, path in asked["create"])
            above = down_to(path)[:-1]
            if any(wanted[part][1] in (access, "write") for part in above if part in wanted):
                continue
            below = [f"{number} {point}" for number, point in host_points.items() if point.startswith(path + "/")]
            row = [path, access, os.fstat(source).st_dev, os.fstat(source).st_ino, below]
            if current.get(path) != row or any(current.get(part) != wanted.get(part) for part in above):
                trees[path] = clone(path, source, access, uid)
            wanted[path] = row
    stale = {number: row for number, row in mounted.items() if row[0] in trees or row[0] not in wanted}

    namespace = Namespace(pid, uid)
    with paused(pid) if stale and trees else contextlib.nullcontext():
        for number in sorted(stale, key=lambda number: stale[number][0], reverse=True):
            with attempt(stale[number][0]):
                namespace.unmount(number, stale[number][0])
                del mounted[number]
        for path, tree in trees.items():
            with attempt(path):
                namespace.mount(tree, path)
                mounted[mount_id(tree)] = wanted[path]
        # The latest grant knows where a link leads now.
        links = {link: (target, grant["path"]) for grant in asked["grants"] for link, target in grant["links"].items()}
        for link, (target, path) in links.items():
            with attempt(path):
                namespace.link(link, target)
    json.dump({"mounted": mounted, "problems": problems}, sys.stdout)


if __name__ == "__main__":
    main()
