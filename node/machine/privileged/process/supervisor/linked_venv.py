"""Makes a job's own venv from links to shared files.

A package is one link at first, since a link for each file takes 0.6 s. Installers need real directories in which they
can replace links, so packages are expanded when one starts. All of this runs inside the sandbox, with the job's rights.
It follows links and deletes files, so `mounts/attach.py`, which runs as root, must keep its own `link_files`.
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import re

# The second form is that of pip and uv for long paths.
SHEBANG = re.compile(rb"#!(?:/\S*/bin/python[\d.]*(?=\s)|/bin/sh\n'''exec' .*python.*\n' ''')")
# uv runs `get_interpreter_info` before it changes a venv.
HOOK = (
    'import sys; any(word.rpartition("/")[2].rstrip("0123456789.") in ("pip", "-mpip") or "get_interpreter_info" in word'
    ' for word in sys.orig_argv) and __import__("runpy").run_path({file!r})["expand_all"]({packages!r})\n'
)
AT_FDCWD, RENAME_EXCHANGE = -100, 2


def link_venv(venv: str, source: str | None, replaced: list[str]) -> None:
    """Lays the source over the venv. Without one, it expands all packages."""
    for path in replaced:
        parts = path.split("/")
        for count in range(1, len(parts)):
            expand(os.path.join(venv, *parts[:count]))
        remove(f"{venv}/{path}")
    if source is not None:
        link_files(source, venv, venv)
    for python in os.listdir(f"{venv}/lib"):
        if not os.path.isdir(packages := f"{venv}/lib/{python}/site-packages"):
            continue
        if source is None:
            expand_all(packages)
        else:
            with open(f"{packages}/00-swarm-links.pth", "w") as file:
                file.write(HOOK.format(file=f"{os.path.dirname(venv)}/linked_venv.py", packages=packages))


def expand_all(packages: str) -> None:
    folder = os.open(packages, os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)
        for name in os.listdir(packages):
            expand(f"{packages}/{name}")
    finally:
        os.close(folder)


def expand(path: str) -> None:
    """Turns the link to a shared package into a directory of links, while programs may import from it."""
    if not (os.path.islink(path) and os.path.isdir(path) and re.search("/(runtime|layer)/lib", os.readlink(path))):
        return
    draft = f"{path}.expanding"
    remove(draft)
    link_files(os.readlink(path), draft, "")
    rename = getattr(ctypes.CDLL(None), "renameat2", None)
    if rename and rename(AT_FDCWD, os.fsencode(draft), AT_FDCWD, os.fsencode(path), RENAME_EXCHANGE) == 0:
        os.unlink(draft)
    else:
        os.unlink(path)
        os.rename(draft, path)


def remove(path: str) -> None:
    if os.path.isdir(path) and not os.path.islink(path):
        for name in os.listdir(path):
            remove(f"{path}/{name}")
        os.rmdir(path)
    elif os.path.lexists(path):
        os.unlink(path)


def link_files(source: str, target: str, venv: str) -> None:
    expand(target)
    if not os.path.isdir(target):
        remove(target)
        os.mkdir(target)
    present = set(os.listdir(target))
    has_scripts = target == f"{venv}/bin"
    has_packages = venv != "" and target.endswith("/site-packages")
    folder = os.open(target, os.O_PATH)
    for entry in list(os.scandir(source)):
        path = f"{target}/{entry.name}"
        # uv lists only packages whose .dist-info is a real directory.
        is_one_link = has_packages and entry.name not in present and "." not in entry.name
        if entry.is_dir(follow_symlinks=False) and not is_one_link:
            link_files(entry.path, path, venv)
            continue
        if entry.name in present:
            remove(path)
        if entry.is_symlink():
            os.symlink(os.readlink(entry), path)
        elif not (has_scripts and copy_script(entry.path, path, venv)):
            os.symlink(entry.path, entry.name, dir_fd=folder)
    os.close(folder)


def copy_script(source: str, target: str, venv: str) -> bool:
    """Scripts name the venv for which they were installed, which lacks the job's packages."""
    with open(source, "rb") as file:
        text = file.read(8192)
        if shebang := SHEBANG.match(text):
            text = os.fsencode(f"#!{venv}/bin/python") + text[shebang.end() :]
        elif os.path.basename(source) == "activate":
            text = re.sub(rb"""\bVIRTUAL_ENV=["']?/.*""", os.fsencode(f"VIRTUAL_ENV={venv}"), text)
        else:
            return False
        with open(os.open(target, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o755), "wb") as copy:
            copy.write(text + file.read())
    return True
