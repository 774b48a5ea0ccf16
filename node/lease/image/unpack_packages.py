"""Unpacks packages of Debian from standard input into /build/layer, as an addition to the /usr of another system.

It runs as a user without rights, in a sandbox without network, and runs nothing of the packages. Before each package stands
its size as a line of its own. What their scripts would do is left out, except that programs and libraries with several
variants get their common name, as `update-alternatives` gives it. Settings go to `SETTINGS`, since nothing else of /etc may
change. The argument is the most bytes that everything may take. The answer on standard output is what it took, or `full`.
"""

import gzip
import io
import lzma
import os
import re
import shutil
import subprocess
import sys
import tarfile

ROOT = "/build/layer"
SETTINGS = f"{ROOT}/usr/lib/swarm/etc"
# On the systems of today these are links into /usr, and packages still name both.
MERGED = ("bin", "sbin", "lib", "lib32", "lib64", "libx32")
TAR = ["tar", "-x", "-f", "-", "-C", ROOT, "--no-same-owner", "--keep-directory-symlink", "--warning=no-timestamp"]
# Thousands of small files that no program reads.
UNREAD = [f"--exclude=./usr/share/{name}/*" for name in ("doc", "man", "info", "lintian")]
PACKINGS = {"": lambda member: member, ".gz": gzip.open, ".xz": lzma.open}
PIECE = 1 << 20
# What a script says of variants. It is read, and not run: `for i in $tools; do update-alternatives --install /usr/bin/$i …`.
VARIANT = re.compile(r"(?:--install|--slave)\s+(\S+)\s+\S+\s+(\S+)")
ASSIGNMENT = re.compile(r"""^\s*(\w+)=(["']?)([^"'`$\n]*)\2$""", re.MULTILINE)
LOOP = re.compile(r"\bfor (\w+) in ([^;\n]+)")
VARIABLE = re.compile(r"\$\{?(\w+)\}?")
# Graphviz knows no format until its script has listed the plugins. This `dot` lists them in the job, as the job's user.
GRAPHVIZ = "/usr/sbin/libgvc6-config-update"
DOT = f"""#!/bin/bash
plugins=/usr/lib/x86_64-linux-gnu/graphviz
if [[ -z $GVBINDIR && ! -e $plugins/config6a ]]; then
  export GVBINDIR=/tmp/.graphviz-plugins
  if [[ ! -d $GVBINDIR ]] && new=$(/bin/mktemp -d $GVBINDIR.XXXXXX); then
    /bin/ln -s $plugins/lib* "$new" && GVBINDIR=$new {GRAPHVIZ} -c && /bin/mv -T "$new" $GVBINDIR 2>/dev/null
    /bin/rm -rf "$new"
  fi
fi
exec -a "$0" {GRAPHVIZ} "$@"
"""

source = sys.stdin.buffer
max_bytes = int(sys.argv[1])
taken = 0
variants = []


class Member(io.RawIOBase):
    """The next bytes of the input."""

    def __init__(self, size):
        self.left = size

    def readable(self):
        return True

    def readinto(self, buffer):
        piece = source.read(min(len(buffer), self.left))
        buffer[: len(piece)] = piece
        self.left -= len(piece)
        return len(piece)


def unpacked(member, packing):
    """The content of a part of a package. A small one can unpack to more than any disk."""
    global taken
    if packing not in PACKINGS:
        sys.exit(f"nobody here can unpack {packing}")
    content = PACKINGS[packing](member)
    while piece := content.read(PIECE):
        taken += len(piece)
        if taken > max_bytes:
            print("full")
            sys.exit()
        yield piece


def unpack_files(pieces):
    environment = {"LC_ALL": "C", "PATH": os.environ["PATH"]}
    tar = subprocess.Popen([*TAR, *UNREAD], stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=environment)
    try:
        for piece in pieces:
            tar.stdin.write(piece)
        tar.stdin.close()
    except BrokenPipeError:
        pass
    problems = tar.stderr.read()
    if tar.wait() != 0:
        sys.exit(problems.decode(errors="replace").split("\n")[0])


def below_usr(path: str) -> str:
    """`/bin/nc` is `/usr/bin/nc`."""
    return f"/usr{path}" if path.startswith(tuple(f"/{name}/" for name in MERGED)) else path


def variants_in(script):
    """Gives the common names of files, with the files."""
    script = script.replace("\\\n", " ")
    known = {name: value for name, _, value in ASSIGNMENT.findall(script)}

    def fill(text, more=None):
        values = {**known, **(more or {})}
        return VARIABLE.sub(lambda match: values.get(match[1], match[0]), text)

    loops = {name: fill(words).split() for name, words in LOOP.findall(script)}
    for paths in VARIANT.findall(script):
        name = next((name for name in VARIABLE.findall(" ".join(paths)) if name in loops), "")
        for value in loops.get(name, [""]):
            link, target = (below_usr(fill(path, {name: value})) for path in paths)
            if link.startswith("/usr/") and target.startswith("/usr/"):
                yield link, target


def read_variants(pieces):
    with tarfile.open(fileobj=io.BytesIO(b"".join(pieces))) as control:
        for entry in control:
            if os.path.basename(entry.name) == "postinst" and entry.isfile():
                variants.extend(variants_in(control.extractfile(entry).read().decode(errors="replace")))


def unpack(size):
    if source.read(8) != b"!<arch>\n":
        sys.exit("it is not a Debian package")
    size -= 8
    while size > 0:
        header = source.read(60)
        name, length = header[:16].decode().strip().rstrip("/"), int(header[48:58])
        padding = length % 2
        member = Member(length)
        size -= len(header) + length + padding
        kind, _, packing = name.partition(".tar")
        if kind == "data":
            unpack_files(unpacked(member, packing))
        elif kind == "control":
            read_variants(unpacked(member, packing))
        source.read(member.left + padding)


def link_variants():
    """The first that has a name keeps it."""
    for link, target in variants:
        if os.path.lexists(ROOT + target) and not os.path.lexists(ROOT + link):
            os.makedirs(os.path.dirname(ROOT + link), exist_ok=True)
            os.symlink(target, ROOT + link)


def wrap_dot() -> None:
    """`neato` and the other layouts are links to `dot`."""
    dot = f"{ROOT}/usr/bin/dot"
    if os.path.islink(dot) and os.path.lexists(ROOT + GRAPHVIZ):
        os.remove(dot)
        with open(dot, "x") as file:
            file.write(DOT)
        os.chmod(dot, 0o755)


os.umask(0o022)
for name in MERGED:
    os.makedirs(f"{ROOT}/usr/{name}")
    os.symlink(f"usr/{name}", f"{ROOT}/{name}")
for line in source:
    unpack(int(line))
link_variants()
wrap_dot()
if os.path.isdir(f"{ROOT}/etc"):
    os.makedirs(os.path.dirname(SETTINGS))
    os.rename(f"{ROOT}/etc", SETTINGS)
for name in os.listdir(ROOT):
    path = f"{ROOT}/{name}"
    if os.path.islink(path) or not os.path.isdir(path):
        os.remove(path)
    elif name != "usr":
        shutil.rmtree(path)
print(taken)
