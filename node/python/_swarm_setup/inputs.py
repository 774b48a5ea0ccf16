"""The digest of the files on which a setup script depends."""

from __future__ import annotations

import glob
import hashlib
import os
import re
import stat
from collections.abc import Iterator

from _swarm_files.changes import SENT
from _swarm_root import ROOT
from _swarm_setup.state import Mark

# Builds search for such files, and nothing reports a search that found none. So a new one needs a new build.
_SOURCE_NAME = re.compile(
    r"\.(pyi?|pyx|pxd|pxi|[ch](c|h|pp|xx|\+\+)?|cuh?|hip|[fF](77|90|95)?|rs|go|zig|proto|cmake)$"
    r"|/(pyproject\.toml|setup\.cfg|MANIFEST\.in|CMakeLists\.txt|Makefile|meson\.build|Cargo\.toml)$"
)


def matches(pattern: str, subdir: str) -> list[str]:
    path = os.path.join(SENT, subdir, pattern)
    return [path] if os.path.lexists(path) else glob.glob(path, recursive=True, include_hidden=True)


def digest(script: str, inputs: list[str], marks: dict[str, Mark], subdir: str = "") -> str:
    if inputs:
        words = re.findall(r"[\w./+-]+", script)
        named = [os.path.normpath(f"{SENT}/{word.removeprefix(ROOT + '/work/')}") for word in words]
        named += [os.path.normpath(f"{SENT}/{subdir}/{word}") for word in words if subdir]
        tops = [path for pattern in inputs for path in matches(pattern, subdir)] + list(filter(os.path.isfile, named))
    else:
        tops = [SENT]
    # make decides by times.
    files = [(path, content(path), 0 if inputs else _time(path)) for path in sorted(_below(tops))]
    return hashlib.sha256(ascii([files, sorted(_installed(marks))]).encode()).hexdigest()


def build_digest(marks: dict[str, Mark], subdir: str) -> str:
    """What a project's build depends on besides the files that it opens, which its snapshot lists."""
    paths = _below([SENT])
    names = [path for path in paths if _SOURCE_NAME.search(path)]
    # A link such as `third_party/cutlass` chooses among directories of sources.
    targets = {path: os.path.realpath(path) + "/" for path in paths if os.path.islink(path)}
    names += [link for link, target in targets.items() if any(name.startswith(target) for name in names)]
    sources = [(path, os.readlink(path) if os.path.islink(path) else "") for path in sorted(names)]
    # These tell projects apart, so that one does not replace the snapshot of another.
    manifests = [content(os.path.join(SENT, subdir, name)) for name in ("pyproject.toml", "setup.py")]
    return hashlib.sha256(ascii([sources, manifests, sorted(_installed(marks))]).encode()).hexdigest()


def content(path: str) -> str:
    """Describes what is at a path. Empty if there is nothing."""
    if os.path.islink(path):
        return f"link {os.readlink(path)}"
    if not os.path.isfile(path):
        return "directory" if os.path.exists(path) else ""
    sha256 = hashlib.sha256()
    with open(path, "rb") as file:
        while block := file.read(1 << 20):
            sha256.update(block)
    return f"{os.stat(path).st_mode:o} {sha256.hexdigest()}"


def _time(path: str) -> int:
    info = os.lstat(path)
    return info.st_mtime_ns if stat.S_ISREG(info.st_mode) else 0


def _below(paths: list[str]) -> set[str]:
    """With what links among them lead to."""
    found: set[str] = set()
    while paths:
        path = os.path.normpath(paths.pop())
        if path in found or not f"{path}/".startswith(f"{SENT}/"):
            continue
        found.add(path)
        if os.path.islink(path):
            paths.append(os.path.realpath(path))
        elif os.path.isdir(path):
            paths.extend(entry.path for entry in os.scandir(path))
    return found


def _installed(marks: dict[str, Mark]) -> Iterator[tuple[str, Mark]]:
    """The lock does not cover conda's packages or source builds. Their times and records differ with each job."""
    venv = os.path.realpath(f"{ROOT}/env") + "/"
    for path, mark in marks.items():
        if "/conda-meta/" in path or (path.startswith(f"{ROOT}/ray/conda/") and path.endswith(".dist-info/METADATA")):
            yield path, ()
        elif path.startswith(venv) and "/__pycache__" not in path and ".dist-info/" not in path:
            yield path, mark[:2]
