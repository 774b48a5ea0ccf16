"""The lead's files as a file system for pyarrow, on another member. Decides which calls stay on this member."""

from __future__ import annotations

import contextlib
import errno
import functools
import io
import os
import re
import shutil
from pathlib import PurePath
from typing import Any

import pyarrow
from pyarrow import fs

from _swarm_files.aliases import is_within
from _swarm_lead.client import Client, Reader, Writer
from _swarm_lead.own_files import is_common, is_shared, is_unchanged_upload, warn_once, written_ns
from _swarm_lead.wire import BLOCK_BYTES, digest
from _swarm_root import ROOT

# Each read costs a round trip, so sequential readers need a large buffer.
_STREAM_BUFFER_BYTES = 8 * BLOCK_BYTES
# Ray Train and Tune put this file into each experiment, and check that their workers see it.
_EXPERIMENT_MARKER = ".validate_storage_marker"
_OUTPUT = f"{ROOT}/ray/output"
_RAY_COPY = re.compile(r".*/runtime_resources/working_dir_files/[^/]+")
_local = fs.LocalFileSystem()


class LeadHandler(fs.FileSystemHandler):  # type: ignore[misc]
    """Also shows what tasks have written on this member with `open`. As on one machine, the last write wins."""

    def __init__(self, client: Client) -> None:
        self._client = client

    def on_lead(self, path: str) -> str:
        return _with_root(path, ROOT, self._leads_root)

    def on_member(self, path: str) -> str:
        return _with_root(path, self._leads_root, ROOT)

    @functools.cached_property
    def _leads_root(self) -> str:
        return self._client.call("root")

    def is_on_lead(self, path: str) -> bool:
        return self._client.call("info", [self.on_lead(path)]) != [None]

    def writes_locally(self, path: str) -> bool:
        own = self.on_member(path)
        # The lead returns files only from those copies of a `working_dir` that Ray has unpacked there.
        if copy := _RAY_COPY.match(own):
            return not self.is_on_lead(copy[0])
        if not is_within(own, _OUTPUT):
            return is_common(own)
        # Each member has its own $SWARM_OUTPUT, but an experiment is whole only in one place.
        target = PurePath(self.on_lead(path))
        markers = [str(folder / _EXPERIMENT_MARKER) for folder in (target, *target.parents)]
        return target.name != _EXPERIMENT_MARKER and not any(self._client.call("info", markers))

    def get_type_name(self) -> str:
        return "lead"

    def normalize_path(self, path: str) -> str:
        return _local.normalize_path(path)

    def get_file_info(self, paths: list[str]) -> list[Any]:
        asked = [path for path in paths if not is_common(self.on_member(path))]
        found = dict(zip(asked, self._client.call("info", list(map(self.on_lead, asked))))) if asked else {}
        return [self._visible(path, found[path]) if path in found else self._own_info(path) for path in paths]

    def _visible(self, path: str, leads: tuple[bool, int, int] | None) -> Any:
        own = self.on_member(path)
        if leads is None:
            # The program has deleted such an upload on the lead.
            return fs.FileInfo(path, fs.FileType.NotFound) if is_unchanged_upload(own) else self._own_info(path)
        is_folder, size, mtime_ns = leads
        if is_folder:
            return fs.FileInfo(path, fs.FileType.Directory, mtime_ns=mtime_ns)
        if written_ns(own) > mtime_ns:
            return self._own_info(path)
        return fs.FileInfo(path, fs.FileType.File, size=size, mtime_ns=mtime_ns)

    def _own_info(self, path: str) -> Any:
        return _renamed(_local.get_file_info(self.on_member(path)), path)

    def get_file_info_selector(self, selector: Any) -> list[Any]:
        folder, own = selector.base_dir, self.on_member(selector.base_dir)
        infos = _local.get_file_info(fs.FileSelector(own, True, selector.recursive))
        owns = {os.path.join(folder, info.path[len(own) :].lstrip("/")): info for info in infos}
        if not is_common(own):
            with contextlib.suppress(FileNotFoundError):
                listed = self._client.call("list", self.on_lead(folder), selector.recursive)
                leads = {os.path.join(folder, name): info for name, info in listed}
                added = [_renamed(info, path) for path, info in owns.items() if path not in leads and written_ns(info.path)]
                if any(info.is_file for info in added):
                    _warn_of_difference(folder)
                return [self._visible(path, info) for path, info in leads.items()] + added
            owns = {path: info for path, info in owns.items() if not is_unchanged_upload(info.path)}
        if not owns and not selector.allow_not_found and self.get_file_info([folder])[0].type == fs.FileType.NotFound:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), folder)
        return [_renamed(info, path) for path, info in owns.items()]

    def open_input_file(self, path: str, buffer_bytes: int = BLOCK_BYTES) -> Any:
        own = self.on_member(path)
        reader = None if is_common(own) else self._open_on_lead(path, own)
        if reader is None:
            return _local.open_input_file(own)
        return pyarrow.PythonFile(io.BufferedReader(reader, min(buffer_bytes, reader.size + 1)), mode="r")

    def _open_on_lead(self, path: str, own: str) -> Reader | None:
        """None if this member's file is the one to read."""
        own_size = os.path.getsize(own) if os.path.isfile(own) else None
        try:
            inode, size, mtime_ns, leads_digest = self._client.call("open", self.on_lead(path), own_size)
        except FileNotFoundError:
            if is_unchanged_upload(own):
                raise
            return None
        if leads_digest is not None and leads_digest == digest(own):
            return None
        if written_ns(own) > mtime_ns:
            _warn_of_difference(path)
            return None
        return Reader(self._client, self.on_lead(path), inode, size)

    def open_input_stream(self, path: str) -> Any:
        return self.open_input_file(path, _STREAM_BUFFER_BYTES)

    def open_output_stream(self, path: str, metadata: object, appends: bool = False) -> Any:
        own = self.on_member(path)
        # `copy_files` would ignore errors at the close of a shared file, and the lead outlives this member.
        if is_shared(own) or not self.writes_locally(path):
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
            _local.create_dir(self.on_member(path), recursive=recursive)
        else:
            self._client.call("create_dir", self.on_lead(path), recursive)

    def delete_dir(self, path: str) -> None:
        self._change("delete_dir", path)

    def delete_dir_contents(self, path: str, missing_dir_ok: bool = False) -> None:
        try:
            self._change("delete_dir_contents", path)
        except FileNotFoundError:
            if not missing_dir_ok and not self.is_on_lead(path):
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
        return getattr(_local, operation)(*map(self.on_member, paths))


def _warn_of_difference(path: str) -> None:
    warn_once("differs", f"{path} differs between providers, since a task wrote there without Ray. See --shared.")


def _with_root(path: str, old: str, new: str) -> str:
    """Moves a path from one sandbox's root to another's. `/tmp` means the same to a program in either."""
    path = os.path.abspath(path)
    folders = [old] if old else ["/work", "/ray", "/data"]
    return new + path[len(old) :] if any(is_within(path, folder) for folder in folders) else path


def _renamed(info: Any, path: str) -> Any:
    return fs.FileInfo(path, info.type, size=info.size, mtime_ns=info.mtime_ns)
