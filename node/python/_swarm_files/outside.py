"""Finds what a program has written to its home directory and to `/tmp`.

With `--in-place` these files are results, and are backed up. Otherwise the result only names them.
"""

from __future__ import annotations

import os
import re
import stat
import time

from _swarm_files import changes, image, prepared, ray_results, volumes
from _swarm_files.aliases import Aliases, is_within
from _swarm_files.result_notes import shown
from _swarm_root import ROOT, WORK

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator
    from typing import Any, Callable

# The names of both in a result and in a backup, and as the program knows them.
HOME, TMP = "swarm-home", "swarm-tmp"
LABELS = {HOME: "~", TMP: "/tmp"}
OUTPUT = f"{ROOT}/ray/output"

# The name of `$TMPDIR` in `/tmp`. Its files return as if they were in `/tmp`, where the local run has them.
TMPDIR = ".tmp"

# Where known tools keep compiled code and downloads, and what they write unasked: settings, histories and locks.
_OF_TOOLS_IN_HOME = (
    r"\.(nv|triton|cupy|tilelang|torch_extensions|conda|mamba|npm|cargo|rustup|keras/(datasets|models))"
    r"|\.local/(bin|lib|share/(uv|virtualenv|pipx|mamba))|\.(vscode|cursor)-server|nltk_data|scikit_learn_data"
    r"|\.cache/(huggingface|torch(_extensions)?|pip|uv|pypoetry|conda|mamba|rattler|wandb|matplotlib|fontconfig|vllm"
    r"|flashinfer|jax|numba|clip|whisper|kagglehub|modelscope|gdown|llama\.cpp|outlines|ms-playwright|ccache|swarm)"
    r"|\.config/(matplotlib|wandb|Ultralytics|pip|uv|vllm|ipython|jupyter|procps|htop|gh|gcloud|rclone|kaggle)"
    r"|\.swarm-.*|sky_workdir|\.(ray|ipython|jupyter|matplotlib|java|pki|dbus|netrc|wget-hsts|lesshst|viminfo|\w+_history)"
    r"|\.keras/keras\.json|\.ssh/known_hosts.*|\.local/(state|share/jupyter)"
)
# These ignore `$TMPDIR`, or may be started without it.
_OF_TOOLS_IN_TMP = (
    r"\.swarm-.*|swarm-((hostfile|model)-\w{8}|[0-9a-f]{10})|\.graphviz-plugins"
    r"|ray/(session_[^/]*|ray_current_cluster|prom_metrics_.*)|torchinductor_.*|torchelastic_.*|ompi\..*|hsperfdata_.*"
    r"|libtpu_lockfile|tpu_logs|\.X11-unix|\.X\d+-lock|\.ses|mat-debug-\d+\.log"
)
_TEMPORARY = (
    r"torch_extensions|__autograph_generated_.*|matplotlib-\w{8}|data-gym-cache|(node|v8)-compile-cache.*"
    r"|checkpoint_tmp_[0-9a-f]{32}.*|torch-shm-dir-.*|pymp-.*|[^/]*\.lock|pip-[a-z-]+-\w{8}|wandb-\d+-.*"
    r"|(hf_datasets|pytest-of)-.*|joblib_memmapping_folder_.*|dask-scratch-space.*|\.tensorboard-info|tmpxft_.*"
    # The random names of Python's tempfile, of mktemp and of Rust. A name like tmp_results is the program's own.
    r"|tmp(?!_[a-z]{3})[a-z0-9_]{8}(\.\w+|wandb.*|cacert\.pem)?|tmp\.[A-Za-z0-9]{10}|\.tmp[A-Za-z0-9]{6}"
)
_NO_RESULTS = {HOME: _OF_TOOLS_IN_HOME, TMP: rf"{_OF_TOOLS_IN_TMP}|\{TMPDIR}/({_OF_TOOLS_IN_TMP}|{_TEMPORARY})"}
# The default home is `/ray`, which has more of them.
_OWN_IN_RAY = r"t|token|conda|dashboard-wanted|\.(ray|conda|setup|meson|build|collecting|warned|needs|lead|fuse|part|work)-.*"

_MAX_NAMED = 50
# Measuring a download of millions of files must not hold up the result.
_MEASURE_S = 2


class Outside:
    def __init__(
        self, output: str, work: str, tmp: str, workdir: str, home: str, aliases: Aliases, is_in_place: bool = False
    ) -> None:
        """`workdir` is the WORKDIR of the job's image. An empty `home` is the sandbox's own."""
        scratch = os.path.dirname(output)
        self._aliases, self._scratch = aliases, os.path.realpath(scratch)
        self._mounts = volumes.all_mount_points()
        # What returns under other names, or never.
        self._others = {os.path.realpath(output), os.path.realpath(work), *volumes.mount_points()}
        # Each area's folder, by its name.
        self.folders: dict[str, str] = {}
        for area, path in ((TMP, tmp), (HOME, home or scratch)):
            folder = aliases.resolve(image.real_path(path, (output, work)) if workdir else os.path.realpath(path))
            if area == HOME and is_in_place and home and os.path.isdir(f"{self._scratch}/home"):
                # This is the user's home, also if the job has another `$HOME`. Not every provider can mount it.
                folder = f"{self._scratch}/home"
            is_returned = any(is_within(folder, other) for other in self._others) or _is_in_workdir(folder, workdir)
            # Without a mount namespace, anything outside of the sandbox's root is the host's.
            is_own = is_within(folder, os.path.realpath(os.path.dirname(tmp))) and folder not in ("/", image.ROOT)
            if is_own and not is_returned and folder not in self.folders.values() and os.access(folder, os.W_OK):
                self.folders[area] = folder
        self._others |= {*self._mounts, *aliases.folders, *self.folders.values()}
        if workdir:
            self._others.add(os.path.normpath(image.ROOT + workdir))
        if experiments := ray_results.folder(output, work, workdir, home, aliases):
            self._others.add(experiments)

    def written(
        self, area: str, onerror: Any = None, is_skipped: Callable[[str], bool] = lambda path: False, onskip: Any = None
    ) -> Iterator[tuple[str, os.stat_result]]:
        """Like `changes.changed`. It leaves out all folders, so also those that only lead to a mount."""
        folder, layer = self.folders[area], ""
        if self._is_in_image(folder):
            layer = image.LAYER + folder[len(image.ROOT) :]
        # A map's worker runs inside the image.
        elif "SWARM_WORKDIR" in os.environ and os.stat(folder).st_dev == os.stat("/").st_dev:
            layer = image.LAYER + folder
        if layer and not (os.path.isdir(layer) and os.listdir(layer)):
            return
        names = [folder, *(alias for alias, target in self._aliases.folders.items() if target == folder)]
        others = {other[len(name) + 1 :] for name in names for other in self._others if is_within(other, name)}
        own = [_OWN_IN_RAY] if folder == self._scratch else []
        ignored = re.compile("|".join([_NO_RESULTS[area], *own]))

        def is_no_result(path: str) -> bool:
            if path in others or ignored.fullmatch(path) is not None or is_skipped(path):
                return True
            return area == TMP and path.endswith(".lock") and _is_empty(f"{folder}/{path}")

        def stays(place: str) -> bool:
            # Programs also save results in `~/.cache`.
            return place != f"{folder}/.cache" and changes.is_cache(place)

        yield from changes.changed(folder, "", layer, onerror, onskip, is_skipped=is_no_result, stays=stays)

    def measure(self, area: str, returned: Collection[str] = ()) -> list[dict[str, Any]]:
        """What a user could miss in an area, see `by_top`. `returned` has the paths that links have put into the result."""
        deadline, tops = time.monotonic() + _MEASURE_S, set()

        def is_skipped(path: str) -> bool:
            is_late = path.partition("/")[0] in tops and time.monotonic() > deadline
            return is_late or f"{self.folders[area]}/{path}" in returned

        def files() -> Iterator[tuple[str, os.stat_result]]:
            for path, info in self.written(area, is_skipped=is_skipped):
                if has_content(info):
                    tops.add(path.partition("/")[0])
                    yield as_local(area, path), info

        return [] if self.folders[area] in returned else by_top(LABELS[area], files())

    def _is_in_image(self, folder: str) -> bool:
        mounts = (mount for mount in self._mounts if mount.startswith(f"{image.ROOT}/"))
        return is_within(folder, image.ROOT) and not any(is_within(folder, mount) for mount in mounts)


def as_local(area: str, path: str) -> str:
    """The path in an area that the local run would have used."""
    return path[len(TMPDIR) + 1 :] if area == TMP and path.startswith(f"{TMPDIR}/") else path


def _is_in_workdir(folder: str, workdir: str) -> bool:
    path = folder[len(image.ROOT) :]
    is_below = bool(workdir) and is_within(folder, image.ROOT + workdir)
    return is_below and image.is_result(f"{path}/", workdir)


def _is_empty(file: str) -> bool:
    return os.path.isfile(file) and os.path.getsize(file) == 0


def has_content(info: os.stat_result) -> bool:
    """False for locks, links, and the empty files at which Swarm mounts its own."""
    return stat.S_ISREG(info.st_mode) and info.st_size > 0


def by_top(label: str, files: Iterable[tuple[str, os.stat_result]]) -> list[dict[str, Any]]:
    """The top-level names of these files, as `WrittenOutside` in `node/files/output-schema.ts`."""
    tops: dict[str, dict[str, Any]] = {}
    for path, info in files:
        name = path.partition("/")[0]
        top = tops.setdefault(name, {"path": f"{label}/{name}", "files": 0, "sizeBytes": 0})
        top["files"] += 1
        top["sizeBytes"] += info.st_size
    return [{**top, "path": shown(top["path"])} for top in tops.values()]


def largest(tops: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return sorted(tops, key=lambda top: (-top["sizeBytes"], top["path"]))[:_MAX_NAMED]


def of_this_job() -> Outside:
    """For a process that has the program's variables, and sees the files as the program does."""
    home = os.environ.get("HOME", "")
    return Outside(OUTPUT, WORK, f"{ROOT}/tmp", "", home, Aliases(OUTPUT, WORK, "", home))


def mark_prepared() -> None:
    """Marks all files so far as the preparation's. One that the program writes again counts as its own."""
    outside = of_this_job()
    files = [(f"{folder}/{path}", info) for area, folder in outside.folders.items() for path, info in outside.written(area)]
    if files:
        prepared.record({path: prepared.mark(info) for path, info in files}, [])
