"""`no_links.py DATA_DIR VARIABLE CWD PROGRAM…` becomes PROGRAM, in a mount namespace that follows no link in DATA_DIR.

VARIABLE gets a path of the namespace that was left. CWD is `project` if the current directory may be one, else `plain`.
"""

from __future__ import annotations

import ctypes
import json
import os
import struct
import sys

CLONE_NEWNS = 0x20000
MS_REC_SLAVE = 0x4000 | 0x80000
MS_REC_BIND = 0x4000 | 0x1000
SYS_MOUNT_SETATTR = 442
AT_FDCWD = -100
AT_RECURSIVE = 0x8000
MOUNT_ATTR_NOSYMFOLLOW = 0x200000
EXIT_INTERNAL = 120

libc = ctypes.CDLL(None, use_errno=True)


def check(result: int) -> None:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def bind(path: bytes, *, follows_links: bool) -> None:
    check(libc.mount(path, path, None, ctypes.c_ulong(MS_REC_BIND), None))
    set_and_clear = (0, MOUNT_ATTR_NOSYMFOLLOW) if follows_links else (MOUNT_ATTR_NOSYMFOLLOW, 0)
    attributes = struct.pack("4Q", *set_and_clear, 0, 0)
    long = ctypes.c_long
    size = long(len(attributes))
    check(libc.syscall(long(SYS_MOUNT_SETATTR), long(AT_FDCWD), path, long(AT_RECURSIVE), attributes, size))


def outputs_of(data_dir: bytes, *, in_project: bool) -> list[str]:
    """The outermost directories that the node was granted for writing. A project that is its own output needs its links."""
    try:
        with open(os.path.join(data_dir, b"host/grants.json"), "rb") as file:
            written: list[str] = json.load(file)["written"]
    except FileNotFoundError:
        return []
    here = os.readlink("/proc/self/cwd") + "/" if in_project else ""
    paths = [path for path in written if path.endswith("/swarm-results") or not here.startswith(path + "/")]
    prefixes = tuple(path + "/" for path in paths)
    return [path for path in paths if not path.startswith(prefixes) and os.path.isdir(path) and os.path.realpath(path) == path]


def layers_of(data_dir: bytes) -> list[str]:
    """The `--environments-dir` of the last start, if it had one."""
    try:
        with open(os.path.join(data_dir, b"host/start-settings.json"), "rb") as file:
            rows = json.load(file)
    except (FileNotFoundError, ValueError):
        return []
    return [row["value"] for row in rows if row["key"] == "environmentsDir" and os.path.isdir(row["value"])]


def main(data_dir: bytes, variable: bytes, cwd: bytes, *command: bytes) -> None:
    # Python has changed the locale in its own copy of the environment.
    with open("/proc/self/environ", "rb") as file:
        pairs = [entry.partition(b"=") for entry in file.read().split(b"\0")]
    env = {name: value for name, _, value in pairs if name}
    outside = os.open("/proc/self/ns/mnt", os.O_RDONLY)
    os.set_inheritable(outside, True)
    env.setdefault(variable, b"/proc/%d/fd/%d" % (os.getpid(), outside))
    check(libc.unshare(CLONE_NEWNS))
    check(libc.mount(None, b"/", None, ctypes.c_ulong(MS_REC_SLAVE), None))
    bind(data_dir, follows_links=False)
    # Pythons and sandboxes need links. Of these directories, the node can write only to the last.
    for name, follows_links in ((b"host", True), (b"environments", True), (b"environments/layers", False)):
        path = os.path.join(data_dir, name)
        if os.path.isdir(path):
            bind(path, follows_links=follows_links)
    for written in outputs_of(data_dir, in_project=cwd == b"project") + layers_of(data_dir):
        bind(os.fsencode(written), follows_links=False)
    # The current directory may lie beneath one of the new mounts.
    if os.path.isdir(here := os.readlink("/proc/self/cwd")):
        os.chdir(here)
    os.execve(command[0], command, env)


if __name__ == "__main__":
    try:
        main(*map(os.fsencode, sys.argv[1:]))
    except OSError as error:
        sys.stderr.write(
            f"error: this command cannot be protected from links in {sys.argv[1]} ({error.strerror}). "
            "It needs Linux 5.14 and the right to mount; "
            "otherwise end the node with `kill`, and run `swarm config unset confine`\n"
        )
        sys.exit(EXIT_INTERNAL)
