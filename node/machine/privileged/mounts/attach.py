"""Mounts host folders in running sandboxes.

It runs as root outside of the sandboxes, and ends when its input is closed. Each line of its input is a JSON list with
the name of a function below and its arguments. The answer to each line is a line with the reason of a failure, or an
empty one.

A mount is made here, and then moved into the sandbox's mount namespace. A pidfd holds on to the sandbox's first process,
so that a reused pid is noticed. The program runs, reads and follows nothing that belongs to the job or to an image: a folder
inside has to belong to root, except for a volume's, a shared one or a local path, and none on the way to it may be a link.

As root it gets the node's folders as /proc/PID/fd/N, and follows no link in them either. The kernel clones only mounts of the
caller's namespace, so they are cloned before this process leaves the host's.

Without root, each request runs in the sandbox's user namespace. Its only user owns the node's files and the job's alike, so no
ids are mapped, and read-only mounts keep the job from changing what would be root's.
"""

import contextlib
import ctypes
import errno
import json
import os
import select
import signal
import stat
import sys

OPEN_TREE, MOVE_MOUNT, FSOPEN, FSCONFIG, FSMOUNT, MOUNT_SETATTR = 428, 429, 430, 431, 432, 442
PIDFD_OPEN = 434
AT_FDCWD, AT_EMPTY_PATH, AT_RECURSIVE = -100, 0x1000, 0x8000
OPEN_TREE_CLONE, MOVE_FROM_FD, MOVE_TO_FD = 1, 0x4, 0x40
CLOSE_ON_EXEC, SET_FLAG, SET_STRING, CREATE = 1, 0, 1, 6
READ_ONLY, NO_SUID, NO_DEVICES, MAPPED_IDS, NO_LINKS = 1, 2, 4, 0x100000, 0x200000
CLONE_NEWNS, CLONE_NEWUSER = 0x20000, 0x10000000
PRIVATE, SHARED = 1 << 18, 1 << 20
UNMOUNT_LAZILY, UNMOUNT_NO_FOLLOW = 2, 8
END_WITH_PARENT, SET_SECUREBITS, KEEP_CAPABILITIES = 1, 28, 4
# For requests that wait for a process of the job, which must not hold up those of other jobs.
DEADLINES_S = {"attach_shared": 20}

# With `metacopy`, a file whose mode was changed would have no content in the upper folder. Without `redirect_dir`, renaming
# an uploaded folder would fail with EXDEV; `changes.py` finds the files of such a folder.
WORK_OPTIONS = {"redirect_dir": "on", "metacopy": "off", "index": "off"}
IS_ROOT = os.geteuid() == 0
if not IS_ROOT:
    WORK_OPTIONS.update(redirect_dir="nofollow", userxattr=True)
# For the root folder of an image. Whoever unpacks its layers has no right to other marks than those of users.
# Many kernels take `redirect_dir=off` for `follow`, and refuse that beside `userxattr`.
IMAGE_OPTIONS = "redirect_dir=nofollow,metacopy=off,index=off,userxattr"
# The kernel cuts off longer options of a mount without an error.
MAX_OPTION_BYTES = 4095

# Where `unpack_packages.py` puts what packages have in /etc.
SETTINGS = "usr/lib/swarm/etc"

# As in `attach.ts`.
JOB_HOME = "/ray/home"
# An empty folder of root in each sandbox that has no image.
STAGE = "/image"

# Owns the files of volumes on disk. No process runs as this user, the first after those of jobs.
VOLUME_UID = 0x78000000
BAD_PLACES = {
    errno.ENOTDIR: "a part of the path is a file or a link",
    errno.EROFS: "it is in a read-only directory",
    errno.ENAMETOOLONG: "its name is too long",
}

libc = ctypes.CDLL(None, use_errno=True)


class MountAttr(ctypes.Structure):
    _fields_ = [(name, ctypes.c_uint64) for name in ("set", "clear", "propagation", "userns")]


def check(what, result):
    if result < 0:
        raise OSError(ctypes.get_errno(), f"{what}: {os.strerror(ctypes.get_errno())}")
    return result


def call(what, number, *args):
    wide = [ctypes.c_long(arg) if isinstance(arg, int) else arg for arg in args]
    return check(what, libc.syscall(ctypes.c_long(number), *wide))


def set_attributes(at, path, flags, attributes=0, users=0, cleared=0, propagation=PRIVATE):
    attr = MountAttr(attributes, cleared, propagation, users)
    call("mount_setattr", MOUNT_SETATTR, at, path, flags, ctypes.byref(attr), ctypes.sizeof(attr))


def clone(source, more=0):
    return call("open_tree", OPEN_TREE, AT_FDCWD, os.fsencode(source), OPEN_TREE_CLONE | os.O_CLOEXEC | more)


def clone_opened(place: int, more: int = 0) -> int:
    return call("open_tree", OPEN_TREE, place, b"", OPEN_TREE_CLONE | os.O_CLOEXEC | AT_EMPTY_PATH | more)


def clone_read_only(source, more=0, users=0):
    # Only root may uncover what the host's mounts hide.
    depth = 0 if IS_ROOT else AT_RECURSIVE
    tree = clone(source, depth)
    set_attributes(tree, b"", AT_EMPTY_PATH | depth, READ_ONLY | NO_SUID | NO_DEVICES | more, users)
    return tree


def move_mount(tree, folder):
    call("move_mount", MOVE_MOUNT, tree, b"", folder, b"", MOVE_FROM_FD | MOVE_TO_FD)


def root_as(uid, owner=(0, 0)):
    """Opens a user namespace by which files of root, or of another user and group, belong to this user and its group."""
    read_end, write_end = os.pipe()
    child = os.fork()
    if child == 0:
        libc.prctl(END_WITH_PARENT, signal.SIGKILL)
        os.write(write_end, b"%d" % (ctypes.get_errno() if libc.unshare(CLONE_NEWUSER) else 0))
        signal.pause()
    os.close(write_end)
    try:
        # Without an answer, the child was killed.
        error = int(os.read(read_end, 8) or errno.ECHILD)
        if error != 0:
            raise OSError(error, f"user namespace: {os.strerror(error)}")
        for ids, number in zip(("uid_map", "gid_map"), owner):
            with open(f"/proc/{child}/{ids}", "w") as file:
                file.write(f"{number} {uid} 1")
        return os.open(f"/proc/{child}/ns/user", os.O_RDONLY | os.O_CLOEXEC)
    finally:
        os.kill(child, signal.SIGKILL)


def give(path, uid):
    if IS_ROOT:
        os.chown(path, uid, uid)


def clone_as(uid, source, owner=(0, 0)):
    """A lower layer whose files belong to the user. Its links can be followed only through the overlay."""
    if IS_ROOT:
        return clone_read_only(source, MAPPED_IDS | NO_LINKS, root_as(uid, owner))
    # An overlay cannot copy up a file whose ids the user namespace lacks.
    if any(info.st_uid != 0 or info.st_gid != 0 for info in map(os.stat, (source, "."))):
        raise PermissionError("without root, an overlay needs files of your own user and primary group")
    return clone_read_only(source)


def prepare_overlay(folder, names, lower, uid):
    """Enters the folder, makes its folders of these names, and mounts `lower` at the last one with files of the user."""
    os.chdir(folder)
    for name in names:
        os.makedirs(name, 0o755, exist_ok=True)
    tree = clone_as(uid, lower)
    # The kernel takes only mounts of the caller's namespace as layers. This one ends with this process.
    check("unshare", libc.unshare(CLONE_NEWNS))
    set_attributes(AT_FDCWD, b"/", AT_RECURSIVE)
    move_mount(tree, os.open(names[-1], os.O_PATH | os.O_CLOEXEC))


def make_overlay(folder, lower, uid):
    """Mounts an overlay whose files all belong to the user. What changes goes to `changes` in the folder."""
    prepare_overlay(folder, ("changes", "scratch", "lower"), lower, uid)
    # It is not volatile, since a synced checkpoint must survive a power cut. `work-folder.ts` defers its slow unmount.
    return work_overlay("lower", "changes", "scratch", uid)


def work_overlay(lower, upper, scratch, uid, **more):
    # The root of the overlay has the owner and the mode of this folder.
    give(upper, uid)
    os.chmod(upper, 0o755)
    return overlay(lowerdir=lower, upperdir=upper, workdir=scratch, **WORK_OPTIONS, **more)


def overlay(**options):
    """Relative names of layers keep the host's paths out of the job's /proc/mounts."""
    return new_mount("overlay", options)


def new_mount(name: str, options: dict) -> int:
    system = call("fsopen", FSOPEN, name.encode(), CLOSE_ON_EXEC)
    for key, value in options.items():
        kind, text = (SET_FLAG, None) if value is True else (SET_STRING, value.encode())
        call(f"{name} {key}", FSCONFIG, system, kind, key.encode(), text, 0)
    call(name, FSCONFIG, system, CREATE, None, None, 0)
    return call("fsmount", FSMOUNT, system, CLOSE_ON_EXEC, NO_SUID | NO_DEVICES)


def make_image(folder, store, layers, uid, places, files):
    """Mounts the root folder of an image, whose files all belong to the user.

    `layers` are folders of the store, the highest first. At `places` something is mounted later. They become real files and
    folders of the job's own layer, so that no link of the image leads a mount elsewhere. `files` are texts by their paths.
    """
    # It has to be new. After an attempt that failed halfway, the job may have put links there.
    os.mkdir(f"{folder}/root", 0o755)
    prepare_overlay(folder, ("root-scratch", "root-image", "root-layers"), store, uid)
    os.makedirs("root/tmp/.tmp", exist_ok=True)
    for path, is_folder in places:
        os.makedirs("root" + (path if is_folder else os.path.dirname(path)), 0o755, exist_ok=True)
        if not is_folder:
            open("root" + path, "a").close()
    # `replace_work_by_link` can remove this mount point only if the image's files are not in it. Few images have any there,
    # so a disk without such attributes must not fail the others.
    with contextlib.suppress(OSError):
        os.setxattr("root/work", "user.overlay.opaque", b"y")
    for path, text in files.items():
        os.makedirs("root" + os.path.dirname(path), 0o755, exist_ok=True)
        with open("root" + path, "w", encoding="latin1") as file:
            file.write(text)
    for parent, _, names in os.walk("root"):
        for path in (parent, *(os.path.join(parent, name) for name in names)):
            give(path, uid)
    os.chmod("root/tmp", 0o1777)
    mount_layers("root-image", layers, "upperdir=root,workdir=root-scratch,")
    return clone("root-image")


def mount_layers(target, layers, upper=""):
    # Without an upper folder an overlay needs two lower ones.
    lower = ":".join([f"root-layers/{name}" for name in layers] + ([] if upper else ["root-empty"]))
    options = f"lowerdir={lower},{upper}{IMAGE_OPTIONS}"
    if len(options) > MAX_OPTION_BYTES:
        raise ValueError(f"Linux cannot mount an image of {len(layers)} layers")
    # `fsconfig` takes no more than 256 characters.
    flags = ctypes.c_ulong(NO_SUID | NO_DEVICES)
    check("overlay", libc.mount(b"overlay", target.encode(), b"overlay", flags, options.encode()))


def make_work_over_image(layers, uid, sent, folders):
    """Mounts /work, /sent and /changes anew, with these folders of the image below the mount `sent`, after `make_image`."""
    for name in ("root-empty", "root-original", "over-changes", "over-scratch"):
        os.makedirs(name, 0o755, exist_ok=True)
    mount_layers("root-original", layers)
    trees = [sent]
    for path in folders:
        trees.append(clone_opened(open_below("root-original", path)))
    names = [f"over-{number}" for number in range(len(trees))]
    for name, tree in zip(names, trees):
        os.makedirs(name, 0o755, exist_ok=True)
        move_mount(tree, os.open(name, os.O_PATH | os.O_CLOEXEC))
    lower = ":".join(names)
    return {
        "/work": work_overlay(lower, "over-changes", "over-scratch", uid),
        "/sent": overlay(lowerdir=lower),
        "/changes": clone_read_only("over-changes"),
    }


def start_time(pid):
    with open(f"/proc/{pid}/stat", encoding="latin1") as file:
        return file.read().rpartition(")")[2].split()[19]


def join(sandbox, kind):
    pid, started = sandbox
    process = call("pidfd_open", PIDFD_OPEN, pid, 0)
    if start_time(pid) != started:
        raise ProcessLookupError("the sandbox has ended")
    check("setns", libc.setns(process, kind))


def become_root(sandbox):
    """Gets the right to mount, in the user namespace of a sandbox, or in a new one for a trial."""
    if sandbox is None:
        maps = {"setgroups": "deny", "uid_map": f"0 {os.geteuid()} 1", "gid_map": f"0 {os.getegid()} 1"}
        check("user namespace", libc.unshare(CLONE_NEWUSER))
        for name, text in maps.items():
            with open(f"/proc/self/{name}", "w") as file:
                file.write(text)
    else:
        join(sandbox, CLONE_NEWUSER)
    check("unshare", libc.unshare(CLONE_NEWNS))


def writable(folder):
    """An open folder, through which this process can write even if it is on the sandbox's read-only root."""
    if IS_ROOT or os.fstat(folder).st_dev != os.stat("/").st_dev:
        return folder
    tree = clone_opened(folder)
    set_attributes(tree, b"", AT_EMPTY_PATH, cleared=READ_ONLY)
    return tree


def move_into(sandbox, mounts):
    """Moves each mount to its folder in the sandbox, or none of them."""
    join(sandbox, CLONE_NEWNS)
    # Modules would now come from the sandbox, and Python imports some by itself, as for a traceback.
    sys.meta_path.clear()
    folders = [os.open(target, os.O_PATH | os.O_NOFOLLOW | os.O_DIRECTORY | os.O_CLOEXEC) for target in mounts]
    for target, folder in zip(mounts, folders):
        if IS_ROOT and os.fstat(folder).st_uid != 0:
            raise PermissionError(f"{target} does not belong to root")
    for tree, folder in zip(mounts.values(), folders):
        move_mount(tree, folder)


def attach(sandbox, source, target):
    """Shows a host folder, read-only."""
    move_into(sandbox, {target: clone_read_only(source)})


def attach_work(sandbox, folder, lower, uid):
    """Gives the job a /work of its own, which begins with the files of `lower`, and shows at /changes what it changes."""
    if not IS_ROOT and any(entry.is_dir(follow_symlinks=False) for entry in os.scandir(lower)):
        raise PermissionError("without root, an overlay cannot rename the uploaded folders")
    work = make_overlay(folder, lower, uid)
    move_into(sandbox, {"/work": work, "/changes": clone_read_only("changes")})


def attach_venv(sandbox, folder, target, managed, layer, hidden, uid):
    """Covers the managed environment with a writable overlay: the layer, if any, over its files except the hidden ones."""
    os.chdir(folder)
    os.umask(0o022)
    for name in ("env-changes", "env-scratch", "env-whiteouts"):
        os.makedirs(name, exist_ok=True)
    for path in hidden:
        os.makedirs(os.path.dirname(f"env-whiteouts/{path}"), exist_ok=True)
        os.mknod(f"env-whiteouts/{path}", stat.S_IFCHR, 0)
    for parent, _, _ in os.walk("env-whiteouts"):
        give(parent, uid)
    trees = {}
    for name, source in (("env-layer", layer), ("env-managed", managed)):
        if source:
            os.makedirs(name, exist_ok=True)
            info = os.stat(source)
            trees[name] = clone_as(uid, source, (info.st_uid, info.st_gid))
    check("unshare", libc.unshare(CLONE_NEWNS))
    set_attributes(AT_FDCWD, b"/", AT_RECURSIVE)
    for name, tree in trees.items():
        move_mount(tree, os.open(name, os.O_PATH | os.O_CLOEXEC))
    lower = "env-layer:env-whiteouts:env-managed" if layer else "env-managed"
    # Unless it is volatile, the end of the job waits for a sync of the whole disk.
    venv = work_overlay(lower, "env-changes", "env-scratch", uid, volatile=True)
    move_into(sandbox, {"/env-changes": clone_read_only("env-changes")})
    move_mount(venv, open_below("/", target))


def attach_linked_venv(sandbox, folder, target, managed, layer, hidden, uid):
    """The same without overlays: directories of the user, with a link for each file. Installers replace such links."""
    os.chdir(folder)
    os.umask(0o022)
    sources = ([(f"{layer}/.", "/layer")] if layer else []) + [(f"{managed}/.", "/runtime")]
    link_files("env-links", sources, {f"/runtime/{path}" for path in hidden}, uid)
    venv = clone("env-links")
    set_attributes(venv, b"", AT_EMPTY_PATH, NO_SUID | NO_DEVICES)
    move_into(sandbox, {})
    move_mount(venv, open_below("/", target))


def link_files(target, sources, hidden, uid):
    """`sources` are directories by their paths on the host and in the sandbox, the highest first."""
    os.mkdir(target)
    give(target, uid)
    by_name = {}
    opened = [(os.open(source, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW), inside) for source, inside in sources]
    for source, inside in opened:
        for entry in os.scandir(f"/proc/self/fd/{source}"):
            if f"{inside}/{entry.name}" not in hidden:
                by_name.setdefault(entry.name, []).append((entry, f"{inside}/{entry.name}"))
    for name, found in by_name.items():
        highest, inside = found[0]
        if highest.is_dir(follow_symlinks=False):
            below = [(entry.path, path) for entry, path in found if entry.is_dir(follow_symlinks=False)]
            link_files(f"{target}/{name}", below, hidden, uid)
        else:
            os.symlink(os.readlink(highest) if highest.is_symlink() else inside, f"{target}/{name}")
    for source, _ in opened:
        os.close(source)


def open_below(root, path):
    """Opens a file or folder. No part of its path may be a link."""
    place = os.open(root, os.O_PATH | os.O_NOFOLLOW | os.O_CLOEXEC)
    for name in path.strip("/").split("/"):
        place = os.open(name, os.O_PATH | os.O_NOFOLLOW | os.O_CLOEXEC, dir_fd=place)
        if stat.S_ISLNK(os.fstat(place).st_mode):
            raise PermissionError(f"{path} is a link")
    return place


def folders_below(root, path):
    """The names of the folders there. Strangers chose what is in a layer, so no part of the path may be a link."""
    try:
        with os.scandir(f"/proc/self/fd/{open_below(root, path)}") as found:
            return [entry.name for entry in found if entry.is_dir(follow_symlinks=False)]
    except (FileNotFoundError, NotADirectoryError):
        return []


def attach_image(sandbox, folder, store, layers, uid, shared, files, sent, below_work):
    """Shows the root folder of an image at /image.

    `shared` is what it has of the sandbox: the path there, that in the image, and whether it is a folder. `below_work` are
    folders of the image whose files /work gets too. No program has used /work yet.
    """
    os.chdir(folder)
    upload = clone_as(uid, sent) if below_work else None
    tree = make_image(folder, store, layers, uid, [place for _, *place in shared], files)
    work = make_work_over_image(layers, uid, upload, below_work) if below_work else {}
    move_into(sandbox, {"/image": tree, "/image-changes": clone_read_only("root")})
    for target, mount in work.items():
        move_mount(mount, open_below("/", target))
    for source, target, _ in shared:
        move_mount(clone(source, AT_RECURSIVE), open_below("/image", target))


def attach_volume(sandbox, source, root, path, host_paths, uid):
    """Shows a host folder at `path`, writable. Its files belong to one user on disk, and to each job's own user inside."""
    os.umask(0o022)
    give(source, VOLUME_UID)
    tree = clone(source)
    mapped, users = (MAPPED_IDS, root_as(uid, (VOLUME_UID, VOLUME_UID))) if IS_ROOT else (0, 0)
    set_attributes(tree, b"", AT_EMPTY_PATH, NO_SUID | NO_DEVICES | mapped, users)
    move_into(sandbox, {})
    place = make_mount_point(root, path, uid)
    if has_other_files(place, path, host_paths):
        raise ValueError("bad mount point: it already has files, which a volume would hide")
    cover(place, path, tree, host_paths, uid)


def attach_local_paths(sandbox: list, root: str, project: str, home: str, host_paths: list, uid: int) -> None:
    """Shows the job's files at `project`. A job that runs in place also has its home directory at `home`, which is else empty."""
    os.umask(0o022)
    if any(is_within(path, folder) for path in (project, home) for folder in host_paths):
        raise ValueError("bad mount point: the provider's Python is at that path")
    move_into(sandbox, {})
    if os.path.islink("/var/tmp") and any(is_within(path, "/var/tmp") for path in (project, home)):
        bind_var_tmp()
    if project.startswith("/work/"):
        if root != "/":
            move_work("/", project, "", [], uid)
        move_work(root, project, home, host_paths, uid)
        return
    attach_home(root, home, host_paths, uid)
    if project == "/work":
        return
    if home:
        replace_work_by_link("/", project, make_empty_mount_point("/", project, uid))
        if root != "/":
            # In place, the user's files may hide those of an image.
            replace_work_by_link(root, project, make_mount_point(root, project, uid, is_closed=True))
        return
    place = make_empty_mount_point(root, project, uid)
    work = open_below(root, "/work")
    # Makes the two mounts peers, so that both get the volumes and shared directories that are mounted later.
    set_attributes(work, b"", AT_EMPTY_PATH, propagation=SHARED)
    move_mount(clone_opened(work, AT_RECURSIVE), place)


def make_empty_mount_point(root: str, project: str, uid: int) -> int:
    place = make_mount_point(root, project, uid, is_closed=True)
    if os.listdir(place):
        raise ValueError("bad mount point: the provider has other files at the path of the project")
    return place


def replace_work_by_link(root: str, project: str, place: int) -> None:
    """Moves the job's files to the open folder `project`. Linux refuses renames and hard links between two mounts of them."""
    move_mount(open_below(root, "/work"), place)
    # The mount may have covered others.
    while libc.umount2(os.fsencode(os.path.join(root, "work")), UNMOUNT_LAZILY | UNMOUNT_NO_FOLLOW) == 0:
        pass
    top = writable(os.open(root, os.O_PATH | os.O_NOFOLLOW | os.O_CLOEXEC))
    os.rmdir("work", dir_fd=top)
    os.symlink(project, "work", dir_fd=top)


def attach_home(root: str, home: str, host_paths: list, uid: int) -> None:
    if home:
        tree = clone_opened(make_folder_below("/", JOB_HOME, uid))
        cover(make_mount_point(root, home, uid, is_closed=True), home, tree, host_paths, uid)


def move_work(root: str, project: str, home: str, host_paths: list, uid: int) -> None:
    """Covers /work with read-only directories that lead to `project`, and mounts the job's files there."""
    work = clone_opened(open_below(root, "/work"), AT_RECURSIVE)
    parents = new_mount("tmpfs", {"mode": "755", "size": "1m"})
    move_mount(parents, open_below(root, "/work"))
    # `_swarm_root.py` reads it.
    os.symlink(project, ".swarm-project", dir_fd=parents)
    attach_home(root, home, host_paths, uid)
    move_mount(work, make_mount_point(root, project, uid, is_closed=True))
    set_attributes(parents, b"", AT_EMPTY_PATH, READ_ONLY)


def bind_var_tmp() -> None:
    """Replaces the sandbox's link from /var/tmp to /tmp by a mount, since `getcwd` would resolve the link."""
    var = writable(open_below("/", "/var"))
    os.unlink("tmp", dir_fd=var)
    os.mkdir("tmp", dir_fd=var)
    move_mount(clone_opened(open_below("/", "/tmp"), AT_RECURSIVE), open_below("/", "/var/tmp"))


def cover(place: int, path: str, tree: int, host_paths: list, uid: int) -> None:
    """Mounts a tree at the open folder `path`. The sandbox's mounts of `host_paths` below it stay visible."""
    below = [each for each in host_paths if each.startswith(f"{path}/")]
    kept = {each[len(path) :]: clone_opened(open_below("/", each), AT_RECURSIVE) for each in below}
    if kept:
        # Python may be running, so its files must never be missing. The tree is completed elsewhere, and then moved.
        move_mount(tree, open_below("/", STAGE))
        for inner, mount in kept.items():
            move_mount(mount, make_folder_as(uid, STAGE, inner))
    move_mount(tree, place)


def make_folder_as(uid: int, root: str, path: str) -> int:
    """Root cannot create anything in a volume, which maps only the job's user."""
    user = uid if IS_ROOT else 0
    os.setegid(user)
    os.seteuid(user)
    try:
        return make_mount_point(root, path, uid)
    finally:
        os.seteuid(0)
        os.setegid(0)


def has_other_files(folder: int, path: str, host_paths: list) -> bool:
    """Whether the open folder `path` has anything but the mounts of `host_paths` below it."""
    for name in os.listdir(folder):
        inner = f"{path}/{name}"
        if inner in host_paths:
            continue
        if not any(is_within(each, inner) for each in host_paths):
            return True
        if has_other_files(os.open(name, os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC, dir_fd=folder), inner, host_paths):
            return True
    return False


def is_within(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder}/")


def make_mount_point(root: str, path: str, uid: int, is_closed: bool = False) -> int:
    try:
        return make_folder_below(root, path, uid, is_closed)
    except OSError as error:
        if error.errno not in BAD_PLACES:
            raise
        raise ValueError(f"bad mount point: {BAD_PLACES[error.errno]}") from error


def make_fuse(user: int) -> "tuple[int, int]":
    """Returns the device and the mount. Without `allow_other`, the kernel lets only this user in, and not even root."""
    device = os.open("/dev/fuse", os.O_RDWR | os.O_CLOEXEC)
    options = {"source": "swarm", "subtype": "swarm-shared", "fd": device, "rootmode": 40000, "user_id": user, "group_id": user}
    return device, new_mount("fuse", {key: str(value) for key, value in options.items()})


def attach_shared(sandbox: list, folder: str, receiver: str, path: str, uid: int) -> None:
    """Covers a folder of the job with a FUSE mount, and sends its device to the job's socket `receiver` below `folder`.

    The mounts below the folder stay visible. The job's process answers the lookups of their mount points.
    """
    # Only these jobs pay for the import.
    import socket

    # The job's user, as the mount's user namespace knows it.
    user = uid if IS_ROOT else 0
    device, tree = make_fuse(user)
    sender = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    sender.connect(f"/proc/self/fd/{open_below(folder, receiver)}")
    process = os.open("/proc/self", os.O_PATH)
    move_into(sandbox, {})
    if IS_ROOT:
        # The kernel lets only the job's user into such a mount.
        check("securebits", libc.prctl(SET_SECUREBITS, KEEP_CAPABILITIES))
        os.setresgid(uid, uid, uid)
        os.setresuid(uid, uid, uid)
    place = open_below("/", path)
    if IS_ROOT and os.fstat(place).st_uid != uid:
        raise PermissionError(f"{path} does not belong to the job")
    below = {each for each in mount_points(process) if each.startswith(f"{path}/")}
    outermost = [each for each in below if not any(each.startswith(f"{other}/") for other in below)]
    kept = {each[len(path) :]: clone_opened(open_below("/", each), AT_RECURSIVE) for each in outermost}
    sender.sendmsg([b"%d" % user], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, bytes(ctypes.c_int(device)))])
    # Otherwise this process would wait for good if the job's process ended.
    os.close(device)
    # As in `cover`, Python's files must never be missing. An image has no stage, and none of the host's Python.
    stage = STAGE if kept and not is_within(path, STAGE) else path
    move_mount(tree, open_below("/", stage) if stage != path else place)
    for inner, mount in kept.items():
        move_mount(mount, open_below(stage, inner))
    if stage != path:
        move_mount(tree, place)


def make_folder_below(root, path, uid, is_closed=False):
    """Opens a folder, and makes what is missing of its path for the user. No part of the path may be a link.

    With `is_closed` the user gets only folders that it could have made itself. What it wrote to others would be lost.
    """
    flags = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC
    place = os.open(root, flags)
    for name in path.strip("/").split("/"):
        try:
            place = os.open(name, flags, dir_fd=place)
        except FileNotFoundError:
            parent = os.fstat(place)
            os.mkdir(name, 0o755, dir_fd=writable(place))
            place = os.open(name, flags, dir_fd=place)
            if not is_closed or parent.st_uid == uid or parent.st_mode & stat.S_IWOTH:
                give(place, uid)
    return place


def mount_points(process: int) -> "list[str]":
    """Those of a process, by its open folder in /proc."""
    with open(os.open("mountinfo", os.O_RDONLY, dir_fd=process), "rb") as file:
        places = [line.split(b" ")[4].split(b"\\") for line in file]
    return [os.fsdecode(start + b"".join(bytes([int(part[:3], 8)]) + part[3:] for part in rest)) for start, *rest in places]


def mounts_below(folder):
    """What the host has mounted there, such as the driver's libraries in a container. An overlay would hide it."""
    return [place for place in mount_points(os.open("/proc/self", os.O_PATH)) if place.startswith(f"{folder}/")]


def make_system(store, layer):
    """Mounts the host's /usr with what a layer adds to it. If both have a file, the host's counts."""
    # A relative name keeps the host's paths out of the job's /proc/mounts.
    os.chdir(open_below(f"{store}/.", f"{layer}/usr"))
    system = overlay(lowerdir="/usr:.")
    set_attributes(system, b"", AT_EMPTY_PATH, READ_ONLY)
    return system


def attach_packages(sandbox, store, layer):
    """Adds packages to the /usr of a sandbox, and links folders with their settings to /etc."""
    inner = [(clone_read_only(place), place.removeprefix("/usr")) for place in mounts_below("/usr")]
    system = make_system(store, layer)
    # Single files stay out: `ld.so.preload` would change every program.
    folders = folders_below(f"{store}/{layer}", SETTINGS)
    move_into(sandbox, {"/usr": system})
    for tree, place in inner:
        move_mount(tree, open_below("/usr", place))
    for name in folders:
        if not os.path.lexists(f"/etc/{name}"):
            os.symlink(f"/{SETTINGS}/{name}", name, dir_fd=writable(open_below("/", "etc")))


def attach_library_cache(sandbox, file):
    """Shows a host file in place of the linker's cache."""
    cache = clone_read_only(file)
    move_into(sandbox, {})
    move_mount(cache, open_below("/", "/etc/ld.so.cache"))


def try_attach():
    call("pidfd_open", PIDFD_OPEN, os.getpid(), 0)
    clone_read_only("/usr")


def trial_layers(folder):
    if IS_ROOT:
        return "/usr"
    for name in ("bin", "sbin"):
        os.makedirs(f"{folder}/layers/{name}")
    return f"{folder}/layers"


def try_overlay(folder):
    make_overlay(folder, f"{trial_layers(folder)}/bin", 1)


def try_image(folder):
    make_image(folder, trial_layers(folder), ["bin", "sbin"], 1, [], {})


def try_packages(folder):
    os.makedirs(f"{folder}/layer/usr")
    make_system(folder, "layer")


def try_fuse() -> None:
    make_fuse(0)


def wait_for_helper():
    """Waits for the killed processes of `root_as`, if there were any. The answer does not wait for them."""
    try:
        while True:
            os.wait()
    except ChildProcessError:
        pass


VERBS = (attach, attach_work, attach_venv, attach_linked_venv, attach_image, attach_packages, attach_library_cache)
TRIALS = (try_attach, try_overlay, try_image, try_packages, try_fuse)
REQUESTS = {each.__name__: each for each in (*VERBS, attach_volume, attach_shared, attach_local_paths, *TRIALS)}


def answer(line):
    try:
        name, *args = json.loads(line)
        if not IS_ROOT:
            become_root(None if REQUESTS[name] in TRIALS else args[0])
        REQUESTS[name](*args)
        return ""
    except Exception as error:
        return " ".join(str(error).split()) or type(error).__name__


def answer_in_child(line: bytes) -> bytes:
    """Each request has a process of its own, because that process ends up in the sandbox's mount namespace."""
    read_end, write_end = os.pipe()
    child = os.fork()
    if child == 0:
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        os.write(write_end, f"{answer(line)}\n".encode())
        wait_for_helper()
        os._exit(0)
    os.close(write_end)
    with open(read_end, "rb") as answers:
        if select.select([answers], [], [], DEADLINES_S.get(json.loads(line)[0]))[0]:
            return answers.readline() or b"it was killed\n"
    os.kill(child, signal.SIGKILL)
    return b"the job's file system does not answer\n"


# The kernel reaps the children, of which one may not be able to die before its job does.
signal.signal(signal.SIGCHLD, signal.SIG_IGN)
for line in sys.stdin.buffer:
    os.write(1, answer_in_child(line))
