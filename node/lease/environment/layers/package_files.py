"""Walks the files of installed packages for `package-store.ts`, which takes several times as long in Node.js.

Usage: package_files.py seal PREFIX... | link TARGET PREFIX... | merge SOURCE TARGET [SOURCE TARGET]...
It prints JSON. It runs as the node's user after the installer has ended, and neither opens a file nor follows a link.
"""

import contextlib
import json
import os
import stat
import sys
from importlib.util import cache_from_source


def seal(path: str) -> tuple[int, int]:
    """Takes a tree from the installer's user, whose id a job may get later. Returns its files and its bytes on disk."""
    info = os.lstat(path)
    is_directory = stat.S_ISDIR(info.st_mode)
    if not is_directory and not stat.S_ISREG(info.st_mode):
        sys.exit(f"{os.path.basename(path)!r} is neither a file nor a directory")
    mode = 0o755 if is_directory or info.st_mode & 0o111 else 0o644
    if stat.S_IMODE(info.st_mode) != mode:
        os.chmod(path, mode)
    os.lchown(path, os.getuid(), os.getgid())
    below = [seal(f"{path}/{name}") for name in os.listdir(path)] if is_directory else [(1, 0)]
    return sum(files for files, _ in below), info.st_blocks * 512 + sum(size for _, size in below)


def link(source: str, target: str, made: list[str]) -> int:
    """Adds hard links to a tree's files, in place of those that are there. Returns their number."""
    try:
        os.mkdir(target)
        made.append(target)
    except FileExistsError:
        if not stat.S_ISDIR(os.lstat(target).st_mode):
            sys.exit(clash(target))
    entries = list(os.scandir(source))
    directories = {entry.name for entry in entries if entry.is_dir(follow_symlinks=False)}
    files = [entry.name for entry in entries if entry.name not in directories]
    here, there = os.open(source, os.O_PATH), os.open(target, os.O_PATH)
    for name in files:
        try:
            os.link(name, name, src_dir_fd=here, dst_dir_fd=there, follow_symlinks=False)
        except FileExistsError:
            remove(f"{target}/{name}")
            os.link(name, name, src_dir_fd=here, dst_dir_fd=there, follow_symlinks=False)
    os.close(here)
    os.close(there)
    return len(files) + sum(link(f"{source}/{name}", f"{target}/{name}", made) for name in directories)


def remove(path: str) -> None:
    if os.path.isdir(path):
        sys.exit(clash(path))
    os.unlink(path)
    # Python would take this bytecode for that of another source with the same size and time.
    if path.endswith(".py"):
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            os.unlink(cache_from_source(path))


def clash(path: str) -> str:
    return f"{os.path.normpath(path)!r} is a file in one package and a directory in another"


def link_all(target: str, *prefixes: str) -> dict[str, object]:
    os.umask(0o022)
    os.makedirs(f"{target}/lib")
    os.chdir(target)
    os.symlink("lib", "lib64")
    made = [".", "lib"]
    counts = [link(prefix, ".", made) if os.path.isdir(prefix) else 0 for prefix in prefixes]
    return {"counts": counts, "sizeBytes": sum(os.lstat(path).st_blocks * 512 for path in made)}


def merge(*paths: str) -> list[int]:
    """Links the files of each source into its own target. Returns their numbers."""
    os.umask(0o022)
    return [link(source, target, []) for source, target in zip(paths[::2], paths[1::2], strict=True)]


if __name__ == "__main__":
    paths = [os.path.abspath(path) for path in sys.argv[2:]]
    if sys.argv[1] == "seal":
        print(json.dumps([seal(path) for path in paths]))
    else:
        print(json.dumps(merge(*paths) if sys.argv[1] == "merge" else link_all(*paths)))
