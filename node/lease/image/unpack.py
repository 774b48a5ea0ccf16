"""Unpacks a layer of a container image from standard input into /build.

It runs as a user without rights, in a sandbox without network. Devices are left out, and everything becomes readable and
writable for its owner, since all files of an image belong to the job. Then the marks by which a layer deletes files of those
below it become the marks of the kernel's overlays. What went wrong is said on standard error.

It prints "done", or as JSON the targets of hard links that neither the layer nor /build/lower.json has (see hard-links.ts).
"""

import codecs
import json
import os
import re
import shutil
import stat
import subprocess
import sys

ROOT = "/build/layer"
MARK, OPAQUE = ".wh.", ".wh..wh..opq"
TAR = ["tar", "-x", "-f", "-", "-C", ROOT, "-p", "--no-same-owner", "--delay-directory-restore"]
# A sandbox has its own devices, and only root could make these.
LEFT_OUT = ["--anchored", "--exclude=dev/*", "--exclude=./dev/*"]
ONLY_ROOT = b": Cannot mknod: Operation not permitted"
QUIET = ["--warning=no-timestamp", "--warning=no-unknown-keyword"]
NO_TARGET = re.compile(rb"tar: ((?:[^:\\]|\\.)+): Cannot hard link to '(.*)': No such file or directory")
LOWER = "/build/lower.json"


def unpack():
    """Returns the hard links whose targets tar did not find: each name with its target."""
    tar = subprocess.run([*TAR, *LEFT_OUT, *QUIET], stderr=subprocess.PIPE, env={"LC_ALL": "C", "PATH": os.environ["PATH"]})
    problems = [line for line in tar.stderr.splitlines() if not line.endswith(ONLY_ROOT)]
    problems = [line for line in problems if b"Exiting with failure status" not in line]
    links = [NO_TARGET.fullmatch(line) for line in problems]
    problems = [line for line, link in zip(problems, links) if not link and b"Removing leading" not in line]
    if tar.returncode not in (0, 2) or (tar.returncode != 0 and problems):
        sys.exit(problems[0].decode(errors="replace") if problems else f"tar ended with {tar.returncode}")
    # What follows the archive is read too, so that damage at its end is noticed.
    while sys.stdin.buffer.read(1 << 20):
        pass
    return [(unquote(link[1]), unquote(link[2])) for link in links if link]


def unquote(name):
    """The absolute path that a name in a message of tar stands for."""
    plain = re.sub(rb"\\(.)", lambda found: b":" if found[1] == b":" else found[0], name)
    return os.path.normpath("/" + os.fsdecode(codecs.escape_decode(plain)[0]).lstrip("/"))


def link_to_lower(links):
    """Makes hard links to files of lower layers. Returns the targets that are missing."""
    lower = {}
    if os.path.exists(LOWER):
        with open(LOWER, encoding="utf-8") as file:
            lower = json.load(file)
    made, missing = {}, []
    for name, target in links:
        path = ROOT + name
        if os.path.lexists(path) and stat.S_ISCHR(os.lstat(path).st_mode):
            # A mark deletes only what lies below the layer.
            os.remove(path)
        if target not in made and target not in lower:
            missing.append(target)
        elif os.path.lexists(path):
            # A later entry has taken its place.
            continue
        elif target in made:
            if not missing:
                os.link(made[target], path, follow_symlinks=False)
        elif "link" in lower[target]:
            os.symlink(lower[target]["link"], path)
        else:
            shutil.copyfile(os.path.join("/build", lower[target]["file"]), path)
            os.chmod(path, lower[target]["mode"] | 0o600)
            os.utime(path, (lower[target]["time"],) * 2)
        made[name] = made.setdefault(target, path)
    return missing


def open_up(entry):
    """Lets the owner use a file or folder."""
    mode = entry.stat(follow_symlinks=False).st_mode
    wanted = 0o700 if stat.S_ISDIR(mode) or mode & 0o111 else 0o600
    if not stat.S_ISLNK(mode) and mode & wanted != wanted:
        os.chmod(entry.path, stat.S_IMODE(mode) | wanted)


def convert(folder):
    with os.scandir(folder) as found:
        entries = list(found)
    for entry in entries:
        open_up(entry)
        if entry.name == OPAQUE:
            os.remove(entry.path)
            os.setxattr(folder, "user.overlay.opaque", b"y")
        elif entry.name.startswith(MARK):
            delete_below(entry.path, os.path.join(folder, entry.name.removeprefix(MARK)))
        elif entry.is_dir(follow_symlinks=False):
            convert(entry.path)


def delete_below(mark, path):
    os.remove(mark)
    name = os.path.basename(path)
    if name.startswith(MARK) or name in ("", ".", ".."):
        # Marks of the file system on which the image was made, or of somebody who means the folder above.
        return
    if os.path.isdir(path) and not os.path.islink(path):
        # The layer has a new folder in the place of the old one.
        os.setxattr(path, "user.overlay.opaque", b"y")
    elif not os.path.lexists(path):
        os.mknod(path, stat.S_IFCHR, os.makedev(0, 0))


os.umask(0o022)
os.mkdir(ROOT, 0o755)
dangling = unpack()
os.chmod(ROOT, 0o755)
convert(ROOT)
missing_targets = link_to_lower(dangling)
print(json.dumps(missing_targets) if missing_targets else "done")
