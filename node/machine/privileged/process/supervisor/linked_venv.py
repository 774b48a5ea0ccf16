"""Makes a job's own venv: real directories, with a link for each shared file. Installers replace such links.

It runs inside the sandbox, so whatever a job has put in its way leads nowhere else.
"""

from __future__ import annotations

import os
import re

# The second form is that of pip and uv for long paths.
SHEBANG = re.compile(rb"#!(?:/\S*/bin/python[\d.]*(?=\s)|/bin/sh\n'''exec' .*python.*\n' ''')")


def link_venv(source: str, venv: str, replaced: list[str]) -> None:
    for path in replaced:
        remove(f"{venv}/{path}")
    link_files(source, venv, venv)


def remove(path: str) -> None:
    if os.path.isdir(path) and not os.path.islink(path):
        for name in os.listdir(path):
            remove(f"{path}/{name}")
        os.rmdir(path)
    elif os.path.lexists(path):
        os.unlink(path)


def link_files(source: str, target: str, venv: str) -> None:
    if not os.path.isdir(target):
        remove(target)
        os.mkdir(target)
    present = set(os.listdir(target))
    has_scripts = target == f"{venv}/bin"
    folder = os.open(target, os.O_PATH)
    for entry in list(os.scandir(source)):
        path = f"{target}/{entry.name}"
        if entry.is_dir(follow_symlinks=False):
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
