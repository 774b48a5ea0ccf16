"""The lead's files as a file system for pyarrow, on another member. Decides which calls stay on this member."""

from __future__ import annotations

import contextlib
import functools
import io
import os
import shutil
import sys
from pathlib import PurePath
from typing import Any

import pyarrow
from pyarrow import fs

from _swarm_lead.client import Client, Reader, Writer
from _swarm_lead.wire import BLOCK_BYTES, digest
from _swarm_root import ROOT

# Each read costs a round trip, so sequential readers need a large buffer.
_STREAM_BUFFER_BYTES = 8 * BLOCK_BYTES
# Ray Train and Tune put this file into each experiment, and check that their workers see it.
_EXPERIMENT_MARKER = ".validate_storage_marker"
_OUTPUT = f"{ROOT}/ray/output"
_local = fs.LocalFileSystem()


class LeadHandler(fs.FileSystemHandler):  # type: ignore[misc]
    """A path that the lead does not have is looked up on this member, where a task may have written it with `open`."""

    def __init__(self, client: Client) -> None:
        self._client = client

    def on_lead(self, path: str) -> str:
        return _with_root(path, ROOT, self._leads_root)

    def _on_member(self, path: str) -> str:
        return _with_root(path, self._leads_root, ROOT)

    @functools.cached_property
    def _leads_root(self) -> str:
        return self._client.call("root")

    def is_common(self, path: str) -> bool:
        """Whether all members have the same files there, as they do for datasets."""
        own = self._on_member(path)
        return is_within(own, f"{ROOT}/data") or is_within(os.path.realpath(own), os.path.realpath(f"{ROOT}/data"))

    def writes_locally(self, path: str) -> bool:
        """Each member has its own `$SWARM_OUTPUT`. But an experiment is whole only in one place."""
        if not is_within(self._on_member(path), _OUTPUT):
            return self.is_common(path)
        target = PurePath(self.on_lead(path))
        markers = [str(folder / _EXPERIMENT_MARKER) for folder in (target, *target.parents)]
        return target.name != _EXPERIMENT_MARKER and not any(self._client.call("info", markers))

    def get_type_name(self) -> str:
        return "lead"

    def normalize_path(self, path: str) -> str:
        return _local.normalize_path(path)

    def get_file_info(self, paths: list[str]) -> list[Any]:
        asked = [path for path in paths if not self.is_common(path)]
        found = dict(zip(asked, self._client.call("info", list(map(self.on_lead, asked))))) if asked else {}
        return [
            _file_info(path, *found[path]) if found.get(path) else _renamed(_local.get_file_info(self._on_member(path)), path)
            for path in paths
        ]

    def get_file_info_selector(self, selector: Any) -> list[Any]:
        folder = selector.base_dir
        if not self.is_common(folder):
            with contextlib.suppress(FileNotFoundError):
                listed = self._client.call("list", self.on_lead(folder), selector.recursive)
                return [_file_info(os.path.join(folder, name), *info) for name, info in listed]
        own = self._on_member(folder)
        infos = _local.get_file_info(fs.FileSelector(own, selector.allow_not_found, selector.recursive))
        return [_renamed(info, os.path.join(folder, os.path.relpath(info.path, own))) for info in infos]

    def open_input_file(self, path: str, buffer_bytes: int = BLOCK_BYTES) -> Any:
        own = self._on_member(path)
        if not self.is_common(path):
            own_size = os.path.getsize(own) if os.path.isfile(own) else None
            with contextlib.suppress(FileNotFoundError):
                inode, size, leads_digest = self._client.call("open", self.on_lead(path), own_size)
                if leads_digest is None or leads_digest != digest(own):
                    reader = Reader(self._client, self.on_lead(path), inode, size)
                    return pyarrow.PythonFile(io.BufferedReader(reader, min(buffer_bytes, size + 1)), mode="r")
        return _local.open_input_file(own)

    def open_input_stream(self, path: str) -> Any:
        return self.open_input_file(path, _STREAM_BUFFER_BYTES)

    def open_output_stream(self, path: str, metadata: object, appends: bool = False) -> Any:
        own = self._on_member(path)
        if not self.writes_locally(path):
            writer = Writer(self._client, self.on_lead(path), appends, os.path.isdir(os.path.dirname(own)))
            return pyarrow.PythonFile(io.BufferedWriter(writer), mode="w")
        if is_within(own, _OUTPUT):
            warn_once("output", "each provider has only its own part of $SWARM_OUTPUT. To read data back, write it elsewhere.")
            # The program has created the directory only on the lead.
            os.makedirs(os.path.dirname(own), exist_ok=True)
        return (_local.open_append_stream if appends else _local.open_output_stream)(own, compression=None)

    def open_append_stream(self, path: str, metadata: object) -> Any:
        return self.open_output_stream(path, metadata, appends=True)

    def create_dir(self, path: str, recursive: bool) -> None:
        if self.writes_locally(path):
            _local.create_dir(self._on_member(path), recursive=recursive)
        else:
            self._client.call("create_dir", self.on_lead(path), recursive)

    def delete_dir(self, path: str) -> None:
        self._change("delete_dir", path)

    def delete_dir_contents(self, path: str, missing_dir_ok: bool = False) -> None:
        try:
            self._change("delete_dir_contents", path)
        except FileNotFoundError:
            if not missing_dir_ok:
                raise

    def delete_root_dir_contents(self) -> None:
        raise PermissionError("the root directory cannot be emptied")

    def delete_file(self, path: str) -> None:
        self._change("delete_file", path)

    def move(self, src: str, dest: str) -> None:
        self._change("move", src, dest)

    def copy_file(self, src: str, dest: str) -> None:
        if self.on_lead(src) != self.on_lead(dest):
            with self.open_input_stream(src) as source, self.open_output_stream(dest, None) as target:
                shutil.copyfileobj(source, target, BLOCK_BYTES)

    def _change(self, operation: str, *paths: str) -> None:
        if not self.writes_locally(paths[0]):
            with contextlib.suppress(FileNotFoundError):
                return self._client.call(operation, *map(self.on_lead, paths))
        return getattr(_local, operation)(*map(self._on_member, paths))


def is_within(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder}/")


def warn_once(topic: str, text: str) -> None:
    """Once for all workers of this member."""
    with contextlib.suppress(FileExistsError), open(f"{ROOT}/ray/.warned-{topic}", "x"):
        print(f"swarm: {text}", file=sys.stderr, flush=True)


def _with_root(path: str, old: str, new: str) -> str:
    """Moves a path from one sandbox's root to another's. `/tmp` means the same to a program in either."""
    path = os.path.abspath(path)
    folders = [old] if old else ["/work", "/ray", "/data"]
    return new + path[len(old) :] if any(is_within(path, folder) for folder in folders) else path


def _file_info(path: str, is_folder: bool, size: int, mtime_ns: int) -> Any:
    kind = fs.FileType.Directory if is_folder else fs.FileType.File
    return fs.FileInfo(path, kind, size=None if is_folder else size, mtime_ns=mtime_ns)


def _renamed(info: Any, path: str) -> Any:
    return fs.FileInfo(path, info.type, size=info.size, mtime_ns=info.mtime_ns)
