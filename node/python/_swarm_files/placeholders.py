"""Marks what another member of the job has written in a shared directory. That member backs it up and returns it.

The marks are in the metadata, so that they follow renames and outlast a crash of the node.
"""

from __future__ import annotations

import os
import stat

# Nobody can read such a file, so a process that bypasses the mount cannot take it for an empty one.
_FILE_MODE = stat.S_IFREG | stat.S_ISVTX
_MARK_NS = 713_000_317
_SECOND_NS = 10**9


def is_placeholder(info: os.stat_result) -> bool:
    if stat.S_ISDIR(info.st_mode):
        return info.st_mode & (stat.S_ISVTX | stat.S_IWOTH) == stat.S_ISVTX
    if stat.S_ISLNK(info.st_mode):
        return info.st_mtime_ns % _SECOND_NS == _MARK_NS
    return info.st_mode == _FILE_MODE and info.st_size == 0


def holder_of(info: os.stat_result) -> int | None:
    """The member that has the content of this file, or None if it is here."""
    return info.st_mtime_ns // _SECOND_NS if info.st_mode == _FILE_MODE and info.st_size == 0 else None


def unmarked(info: os.stat_result) -> tuple[int, int]:
    """The mode and the mtime that programs see. Their copies must not get a mark."""
    is_marked_link = stat.S_ISLNK(info.st_mode) and is_placeholder(info)
    return info.st_mode & ~stat.S_ISVTX, info.st_mtime_ns - _MARK_NS * is_marked_link


def mark_file(path: str, holder: int) -> None:
    """The file must be empty."""
    os.utime(path, (holder, holder))
    os.chmod(path, stat.S_IMODE(_FILE_MODE))


def mark_link(path: str) -> None:
    info = os.lstat(path)
    mtime_ns = info.st_mtime_ns // _SECOND_NS * _SECOND_NS + _MARK_NS
    os.utime(path, ns=(info.st_atime_ns, mtime_ns), follow_symlinks=False)


def marked_folder_mode(mode: int) -> int:
    """The sticky bit means nothing on a directory that others cannot write."""
    return mode & ~stat.S_IWOTH | stat.S_ISVTX
