"""What members tell each other about a file, and what they can change of it."""

from __future__ import annotations

import os
from typing import NamedTuple

from _swarm_files.placeholders import unmarked


class Attributes(NamedTuple):
    # Identifies the file at its holder, the member that has its content.
    inode: int
    # Changes with the content. It is 0 for a file that all members have.
    version: int
    mode: int
    size: int
    blocks: int
    links: int
    atime_ns: int
    mtime_ns: int
    ctime_ns: int
    # Whether a member has it open in a way that allows it to write to mapped pages.
    is_mappable: bool = False


def attributes_of(info: os.stat_result, inode: int, version: int, is_mappable: bool) -> Attributes:
    mode, mtime_ns = unmarked(info)
    times = info.st_atime_ns, mtime_ns, info.st_ctime_ns
    return Attributes(inode, version, mode, info.st_size, info.st_blocks, info.st_nlink, *times, is_mappable)


def set_attributes(path: str, changes: dict[str, int], follows_links: bool) -> None:
    """`changes` can have `mode`, `atime_ns` and `mtime_ns`."""
    if "mode" in changes:
        os.chmod(path, changes["mode"])
    if changes.keys() & {"atime_ns", "mtime_ns"}:
        info = os.stat(path, follow_symlinks=follows_links)
        times = changes.get("atime_ns", info.st_atime_ns), changes.get("mtime_ns", info.st_mtime_ns)
        os.utime(path, ns=times, follow_symlinks=follows_links)
