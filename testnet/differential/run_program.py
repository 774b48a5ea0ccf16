"""Changes the current folder at random. With the argument `show` it prints what a folder holds instead.

Its choices come from its argument, a JSON list of numbers, so a local run and a job make the same ones.
"""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import stat
import sys
from collections.abc import Sequence
from typing import Callable, TypeVar

T = TypeVar("T")
NAMES = [b"a", b"b", b"model.pt", b"out", b"work", b"two words", b"-rf", b".hidden", b"it's \"$x\"", b"back\\slash", b"*"]
NAMES += [b"new\nline", b"trailing ", "grüße 日本".encode(), b"Mu\xf1oz", b"x" * 120, b"log.txt", b"{}", b"%41"]
numbers: list[int] = []


def pick(choices: Sequence[T]) -> T:
    return choices[numbers.pop() % len(choices)]


def paths(is_kind: Callable[[int], bool] = lambda _: True, top: bytes = b".") -> list[bytes]:
    found = [os.path.join(folder, name) for folder, folders, files in os.walk(top) for name in folders + files]
    return sorted(path for path in found if is_kind(os.lstat(path).st_mode))


def file() -> bytes:
    return pick(paths(stat.S_ISREG) or [b"none"])


def anything() -> bytes:
    return pick(paths() or [b"none"])


def free() -> bytes:
    path = os.path.join(pick([b".", *(path for path in paths(stat.S_ISDIR) if len(path) < 300)]), pick(NAMES))
    while os.path.lexists(path):
        path += b"2"
    return path


def content() -> bytes:
    return pick([b"", b"%d" % numbers.pop(), b"%d\n" % numbers.pop() * 9000, bytes(70_000) + b"end"])


def write(path: bytes, data: bytes, mode: str = "wb") -> None:
    with open(path, mode) as out:
        out.write(data)


def rewrite_unnoticed() -> None:
    path = file()
    before = os.stat(path)
    write(path, (b"%d" % numbers.pop() * before.st_size)[: before.st_size], "r+b")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def swap() -> None:
    one, two = (pick(paths(kind) or [b"none"]) for kind in [pick([stat.S_ISDIR, stat.S_ISREG])] * 2)
    if not (one + b"/").startswith(two + b"/") and not two.startswith(one + b"/"):
        os.rename(one, b"swapped")
        os.rename(two, one)
        os.rename(b"swapped", two)


def remove(path: bytes) -> bytes:
    (shutil.rmtree if stat.S_ISDIR(os.lstat(path).st_mode) else os.remove)(path)
    return path


def link(path: bytes) -> None:
    os.symlink(pick([os.path.relpath(anything(), os.path.dirname(path)), b"missing"]), path)


def move() -> None:
    source, target = anything(), free()
    if not target.startswith(source + b"/"):
        os.rename(source, target)


STEPS: list[Callable[[], object]] = [
    lambda: write(free(), content()),
    lambda: write(free(), content()),
    lambda: write(file(), content(), pick(["wb", "ab", "r+b"])),
    lambda: os.truncate(file(), pick([0, 3, 200_000])),
    lambda: os.mkdir(free()),
    lambda: os.link(file(), free()),
    lambda: os.replace(file(), file()),
    lambda: os.chmod(file(), pick([0o600, 0o640, 0o644, 0o700, 0o755])),
    lambda: os.chmod(pick(paths(stat.S_ISDIR) or [b"none"]), pick([0o700, 0o750, 0o755])),
    lambda: os.utime(file(), (0, pick([0, 10**9, 4 * 10**9]))),
    lambda: os.mkfifo(free()),
    lambda: link(free()),
    lambda: remove(anything()),
    lambda: pick([os.mkdir, link, lambda path: write(path, content())])(remove(anything())),
    rewrite_unnoticed,
    swap,
    move,
    move,
]


def describe(path: bytes) -> dict[str, object]:
    info = os.lstat(path)
    if stat.S_ISLNK(info.st_mode):
        return {"link": os.readlink(path).decode("latin1")}
    if not stat.S_ISREG(info.st_mode):
        return {"mode": stat.filemode(info.st_mode)}
    with open(path, "rb") as given:
        digest = hashlib.sha256(given.read()).hexdigest()[:16]
    return {"mode": stat.filemode(info.st_mode), "content": digest, "names": info.st_nlink}


def main(argument: str) -> None:
    if argument == "show":
        print(json.dumps({path[2:].decode("latin1"): describe(path) for path in paths()}))
        return
    os.umask(0o022)
    numbers.extend(json.loads(argument))
    while len(numbers) > 10:
        try:
            pick(STEPS)()
        except FileNotFoundError:
            # There was nothing to choose from.
            continue


main(sys.argv[1])
