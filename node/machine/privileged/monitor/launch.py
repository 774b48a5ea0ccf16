"""Confines its own process, and becomes the node. Run by root with `-I -S`.

launch.py FD       reads its plan from this socket, answers with a line (empty, or what failed), and waits for a line
launch.py --probe  reads a plan from stdin, and prints why it cannot be carried out
"""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import signal
import socket
import stat
import struct
import sys
from typing import Any

libc = ctypes.CDLL(None, use_errno=True)

OPEN_TREE, MOVE_MOUNT, MOUNT_SETATTR = 428, 429, 442
PIVOT_ROOT = {"x86_64": 155, "aarch64": 41}
CLONE_NEWNS, CLONE_NEWIPC, CLONE_NEWUSER = 0x20000, 0x8000000, 0x10000000
AT_FDCWD, AT_SYMLINK_NOFOLLOW, AT_EMPTY_PATH, AT_RECURSIVE = -100, 0x100, 0x1000, 0x8000
OPEN_TREE_CLONE, MOVE_MOUNT_F_EMPTY_PATH, MNT_DETACH = 1, 4, 2
RDONLY, NOSUID, NODEV, IDMAP = 1, 2, 4, 0x100000
MS_REC, MS_PRIVATE = 0x4000, 0x40000
PR_SET_PDEATHSIG, PR_SET_SECCOMP, PR_CAPBSET_DROP, PR_SET_NO_NEW_PRIVS = 1, 22, 24, 38
SECCOMP_MODE_FILTER = 2
# CHOWN, DAC_OVERRIDE and FOWNER. They apply only to files of the node, its jobs and its volumes.
KEPT_CAPABILITIES = (0, 1, 3)
TMPFS_OPTIONS = {"empty": b"mode=755", "closed": b"mode=0", "memory": b"mode=1777,size=64m"}


def call(what: str, function: Any, *args: Any) -> int:
    result = function(*[ctypes.c_long(arg) if isinstance(arg, int) else arg for arg in args])
    if result < 0:
        raise OSError(f"cannot {what}: {os.strerror(ctypes.get_errno())}")
    return result


def user_namespace(uid_map: str, gid_map: str) -> int:
    """Only a process outside can write the maps, so a child holds the namespace until it is open."""
    ours, theirs = socket.socketpair()
    child = os.fork()
    if child == 0:
        ours.close()
        theirs.send(bytes([ctypes.get_errno() if libc.unshare(CLONE_NEWUSER) else 0]))
        theirs.recv(1)
        os._exit(0)
    theirs.close()
    try:
        if code := ours.recv(1)[0]:
            raise OSError(code, os.strerror(code))
        for name, text in (("uid_map", uid_map), ("gid_map", gid_map)):
            with open(f"/proc/{child}/{name}", "w") as file:
                file.write(text)
        return os.open(f"/proc/{child}/ns/user", os.O_RDONLY)
    except OSError as error:
        raise OSError(f"cannot create a user namespace: {error.strerror}; see sysctl user.max_user_namespaces") from None
    finally:
        ours.close()
        os.waitpid(child, 0)


def set_attributes(what: str, tree: int, attributes: int, users: int = 0) -> None:
    packed = struct.pack("4Q", attributes, 0, 0, users)
    call(what, libc.syscall, MOUNT_SETATTR, tree, b"", AT_EMPTY_PATH | AT_RECURSIVE, packed, len(packed))


def clone_tree(path: str, kind: str, users: int, uid: int, recursive: int = AT_RECURSIVE) -> int:
    flags = OPEN_TREE_CLONE | os.O_CLOEXEC | recursive | AT_SYMLINK_NOFOLLOW
    tree = call(f"mount {path}", libc.syscall, OPEN_TREE, AT_FDCWD, os.fsencode(path), flags)
    attributes = {"writable": NODEV, "proc": NODEV, "device": RDONLY}.get(kind, RDONLY | NODEV)
    set_attributes(f"restrict {path}, which needs Linux 5.12", tree, NOSUID | attributes)
    if kind == "writable":
        set_attributes(f"make an ID-mapped mount of {path} (use a directory on ext4, XFS or Btrfs)", tree, IDMAP, users)
    elif kind == "readOnly":
        owner = os.fstat(tree)
        if owner.st_uid or owner.st_gid:
            users = user_namespace(f"{owner.st_uid} {uid} 1", f"{owner.st_gid} {uid} 1")
        try:
            set_attributes(f"make an ID-mapped mount of {path} (let everyone read it, or move it)", tree, IDMAP, users)
        except OSError:
            # Code on overlayfs or NFS needs no mapping if everyone may read it.
            if not owner.st_mode & stat.S_IROTH:
                raise
    return tree


def mount_tmpfs(path: str, kind: str) -> None:
    call(f"cover {path}", libc.mount, b"tmpfs", os.fsencode(path), b"tmpfs", NOSUID | NODEV, TMPFS_OPTIONS[kind])


def enter_view(view: list[dict[str, str]], users: int, uid: int) -> None:
    call("create a mount namespace", libc.unshare, CLONE_NEWNS | CLONE_NEWIPC)
    call("make mounts private", libc.mount, None, b"/", None, MS_REC | MS_PRIVATE, None)
    bound = [entry for entry in view if entry["kind"] not in ("link", *TMPFS_OPTIONS)]
    trees = {entry["path"]: clone_tree(entry["path"], entry["kind"], users, uid) for entry in bound}
    # The new root belongs to the host's root, so the node can neither write to it nor rename a mount's parents.
    mount_tmpfs("/proc", "empty")
    os.chdir("/proc")
    call("change the root directory", libc.syscall, PIVOT_ROOT[os.uname().machine], b".", b".")
    call("leave the old root directory", libc.umount2, b".", MNT_DETACH)
    os.chdir("/")
    for entry in view:
        path, kind = entry["path"], entry["kind"]
        tree = trees.get(path)
        if not os.path.lexists(path):
            os.makedirs(os.path.dirname(path), exist_ok=True)
            if kind == "link":
                os.symlink(entry["target"], path)
            elif tree is None or stat.S_ISDIR(os.fstat(tree).st_mode):
                os.mkdir(path)
            else:
                os.mknod(path)
        if tree is not None:
            target = os.fsencode(path)
            call(f"mount {path}", libc.syscall, MOVE_MOUNT, tree, b"", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH)
        elif kind != "link":
            mount_tmpfs(path, kind)
    for path in ("/run", "/tmp"):
        os.makedirs(path, exist_ok=True)


def drop_root(plan: dict[str, Any], users: int) -> None:
    with open("/proc/sys/kernel/cap_last_cap", "rb") as file:
        last_capability = int(file.read())
    os.setgroups(plan["groups"])
    call("enter the user namespace", libc.setns, users, CLONE_NEWUSER)
    os.setresgid(0, 0, 0)
    os.setresuid(0, 0, 0)
    for capability in range(last_capability + 1):
        if capability not in KEPT_CAPABILITIES:
            call("drop capabilities", libc.prctl, PR_CAPBSET_DROP, capability, 0, 0, 0)
    call("set no_new_privs", libc.prctl, PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    code = bytes.fromhex(plan["seccomp"])
    buffer = ctypes.create_string_buffer(code)
    program = struct.pack("HP", len(code) // 8, ctypes.addressof(buffer))
    call("install the seccomp filter", libc.prctl, PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0)
    # A change of user clears it, so it comes last. A monitor that has died before never sends its second line.
    call("follow the monitor", libc.prctl, PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)


def confine(plan: dict[str, Any], files: dict[str, str]) -> None:
    os.umask(0o022)
    users = user_namespace(plan["idMap"], plan["idMap"])
    enter_view(plan["view"], users, plan["uid"])
    for path, text in files.items():
        with open(path, "xb") as file:
            file.write(text.encode())
    drop_root(plan, users)


def inherited(fd: int) -> int:
    os.set_inheritable(fd, True)
    return fd


def bind_api(path: str) -> int:
    """Root binds it, since its directory may be hidden. As for any node, its first name ends in the pid."""
    fresh = f"{path}.{os.getppid()}"
    with contextlib.suppress(FileNotFoundError):
        os.unlink(fresh)
    api = socket.socket(socket.AF_UNIX)
    os.umask(0o177)
    api.bind(fresh)
    os.rename(fresh, path)
    return inherited(api.detach())


def bind_port(protocol: str, host: str, port: int) -> int:
    has_ipv6 = ":" in host if host else socket.has_dualstack_ipv6()
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    with socket.socket(socket.AF_INET6 if has_ipv6 else socket.AF_INET, kind) as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, protocol == "tcp")
        if has_ipv6:
            server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, protocol == "tcp" and host != "")
        server.bind((host, port))
        return inherited(server.detach())


def bind_ports(ports: list[dict[str, Any]]) -> list[dict[str, Any]]:
    bound = []
    for each in ports:
        try:
            bound.append({**each, "fd": bind_port(**each)})
        except OSError as error:
            # Any node does without its STUN server if that port is in use.
            if each["protocol"] == "tcp":
                raise OSError(f"cannot listen on port {each['port']}: {error.strerror}; choose another") from None
    return bound


def open_descriptors(plan: dict[str, Any]) -> dict[str, Any]:
    """They come first and without gaps, so that Node.js finds them all when it sets close-on-exec."""
    opened = {"apiFd": bind_api(plan["socket"]), "ports": bind_ports(plan.get("ports", [])), "fileFds": plan["fileFds"]}
    tcp_tables = filter(os.path.exists, ("/proc/self/net/tcp", "/proc/self/net/tcp6"))
    opened["tcpTableFds"] = [inherited(os.open(path, os.O_RDONLY)) for path in tcp_tables]
    # NVIDIA's driver reports faults only there.
    if os.path.exists("/proc/driver/nvidia"):
        with contextlib.suppress(OSError):
            opened["kernelLogFd"] = inherited(os.open("/dev/kmsg", os.O_RDONLY | os.O_NONBLOCK))
    return opened


def launch(control: int) -> None:
    for fd in map(int, os.listdir("/proc/self/fd")):
        if fd > control:
            with contextlib.suppress(OSError):
                os.close(fd)
    os.set_inheritable(control, False)
    lines = open(control, "rb")
    plan = json.loads(lines.readline())
    try:
        confine(plan, {plan["handoverFile"]: json.dumps({**plan["handover"], **open_descriptors(plan)})})
    except OSError as error:
        os.write(control, os.fsencode(f"{error}\n"))
        sys.exit(1)
    os.write(control, b"\n")
    if not lines.readline():
        sys.exit(1)
    channel = {name: value for name, value in os.environ.items() if name.startswith("NODE_CHANNEL_")}
    os.execve(plan["argv"][0], plan["argv"], {**plan["env"], **channel})


def probe() -> None:
    plan = json.load(sys.stdin)
    try:
        # The data directory may not exist yet, and the mounts below its parent do not matter.
        users = user_namespace(plan["idMap"], plan["idMap"])
        clone_tree(plan["mapped"], "writable", users, plan["uid"], recursive=0)
        confine(plan, {})
    except OSError as error:
        print(error)


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    if sys.argv[1] == "--probe":
        probe()
    else:
        launch(int(sys.argv[1]))
