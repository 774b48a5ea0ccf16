"""Takes from a process what a job must not have: its user, capabilities, files and system calls."""

from __future__ import annotations

import ctypes
import os
import resource
import stat
import struct
from contextlib import suppress
from typing import Any

PARENT_DEATH_SIGNAL, DUMPABLE, NAME, SECCOMP, DROP_BOUNDING, SUBREAPER, NO_NEW_PRIVILEGES = 1, 4, 15, 22, 24, 36, 38
CREATE_RULESET, ADD_RULE, RESTRICT_SELF = 444, 445, 446
CAPABILITIES_VERSION = 0x20080522

# LANDLOCK_ACCESS_FS_* of linux/landlock.h.
EXECUTE, WRITE_FILE, READ_FILE, READ_DIR = 1, 2, 4, 8
REFER, TRUNCATE, CONNECT = 1 << 13, 1 << 14, 1 << 16
RIGHTS_SINCE = {1: REFER - 1, 2: REFER, 3: TRUNCATE, 9: CONNECT}
FILE_RIGHTS = EXECUTE | WRITE_FILE | READ_FILE | TRUNCATE | CONNECT
ACCESS = {
    "read": EXECUTE | READ_FILE | READ_DIR,
    "list": READ_DIR,
    "use": READ_FILE | WRITE_FILE | TRUNCATE,
    "unlisted": ~(READ_DIR | CONNECT),
    "shared": ~CONNECT,
    "own": ~0,
}
# Abstract Unix sockets and signals.
SCOPES, SCOPES_SINCE = 3, 6
# A version, then tag, rights and id of the owner, the group and others.
ACL_755 = struct.pack("=I" + "HHi" * 3, 2, 1, 7, -1, 4, 5, -1, 32, 5, -1)

libc = ctypes.CDLL(None, use_errno=True)


class Filter(ctypes.Structure):
    _fields_ = [("length", ctypes.c_ushort), ("instructions", ctypes.c_char_p)]


def call(function: Any, *args: Any) -> int:
    result = function(*(ctypes.c_long(arg) if isinstance(arg, int) else arg for arg in args))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def prctl(option: int, value: Any, more: Any = 0) -> None:
    call(libc.prctl, option, value, more, 0, 0)


def landlock_abi() -> int:
    try:
        return call(libc.syscall, CREATE_RULESET, 0, 0, 1)
    except OSError:
        return 0


def make_ruleset(abi: int, rules: dict[str, list[str]]) -> int:
    handled = sum(rights for since, rights in RIGHTS_SINCE.items() if abi >= since)
    attributes = struct.pack("QQQ", handled, 0, SCOPES if abi >= SCOPES_SINCE else 0)
    ruleset = call(libc.syscall, CREATE_RULESET, attributes, len(attributes), 0)
    for access, paths in rules.items():
        for path in filter(os.path.exists, paths):
            place = os.open(path, os.O_PATH)
            rights = ACCESS[access] & handled & (~0 if stat.S_ISDIR(os.fstat(place).st_mode) else FILE_RIGHTS)
            call(libc.syscall, ADD_RULE, ruleset, 1, struct.pack("=Qi", rights, place), 0)
            os.close(place)
    return ruleset


def become_user(uid: int, groups: list[int], pids: int) -> None:
    # This limit counts all processes of a user, so it suits only a user that the job has to itself.
    with suppress(ValueError):
        resource.setrlimit(resource.RLIMIT_NPROC, (pids, pids))
    os.setgroups(groups)
    os.setresgid(uid, uid, uid)
    os.setresuid(uid, uid, uid)


def keep_files_private(own_folders: list[str]) -> None:
    """Other users share /tmp and /dev/shm. In the job's own folders, a default ACL gives results the usual modes."""
    os.umask(0o027)
    for folder in own_folders:
        with suppress(OSError):
            os.setxattr(folder, "system.posix_acl_default", ACL_755)


def confine(config: dict[str, Any]) -> None:
    ruleset = make_ruleset(config["landlock"], config["rules"]) if config["landlock"] else None
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with suppress(ValueError):
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with suppress(OSError), open("/proc/self/oom_score_adj", "w") as file:
        file.write("500")
    with suppress(OSError):
        for capability in range(64):
            prctl(DROP_BOUNDING, capability)
    os.umask(0o022)
    if "uid" in config:
        become_user(config["uid"], config["groups"], config["pids"])
        keep_files_private(config["rules"]["own"])
    call(libc.capset, (ctypes.c_uint32 * 2)(CAPABILITIES_VERSION, 0), (ctypes.c_uint32 * 6)())
    prctl(NO_NEW_PRIVILEGES, 1)
    if ruleset is not None:
        call(libc.syscall, RESTRICT_SELF, ruleset, 0)
        os.close(ruleset)
    instructions = bytes.fromhex(config["seccomp"])
    if instructions:
        prctl(SECCOMP, 2, ctypes.byref(Filter(len(instructions) // 8, instructions)))
