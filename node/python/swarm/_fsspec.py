"""Provides the run's storage as an fsspec file system. See `swarm.storage.filesystem`."""

import contextlib
import functools
import io
import os
import tempfile
from datetime import datetime, timezone

from fsspec.spec import AbstractBufferedFile, AbstractFileSystem

from swarm import _storage as storage

# A file that is being written moves from memory to the disk when it gets larger than this.
_SPOOL_BYTES = 8 << 20
# Errors of files that could not be stored, by path, until they are raised by `copy_files`.
_write_errors = {}


class StorageFileSystem(AbstractFileSystem):
    """Paths have no protocol and no leading slash. A file appears in the storage when it is closed."""

    protocol = "swarm"
    root_marker = ""

    @classmethod
    def _strip_protocol(cls, path):
        if isinstance(path, list):
            return [cls._strip_protocol(each) for each in path]
        text = os.fspath(path)
        return (text[len("swarm://") :] if text.startswith("swarm://") else text).strip("/")

    def info(self, path, **_):
        path = self._strip_protocol(path)
        if path == "":
            return {"name": "", "size": 0, "type": "directory"}
        return storage.info(path)

    def ls(self, path, detail=True, **_):
        path = self._strip_protocol(path)
        entry = self.info(path)
        entries = [entry] if entry["type"] == "file" else storage.ls(path)
        return entries if detail else [each["name"] for each in entries]

    def mkdir(self, path, create_parents=True, **_):
        storage.makedirs(self._strip_protocol(path))

    def makedirs(self, path, exist_ok=False):
        path = self._strip_protocol(path)
        if not exist_ok and self.exists(path):
            raise FileExistsError(path)
        if path != "":
            storage.makedirs(path)

    def rmdir(self, path):
        storage.remove(self._strip_protocol(path))

    rm_file = rmdir

    def rm(self, path, recursive=False, maxdepth=None):
        for each in [path] if isinstance(path, str) else path:
            storage.remove(self._strip_protocol(each), deep=recursive)

    def cp_file(self, path1, path2, **_):
        source, target = self._strip_protocol(path1), self._strip_protocol(path2)
        if self.info(source)["type"] == "directory":
            storage.makedirs(target)
            return
        with _spool() as file:
            storage._request("GET", source, into=file)
            storage.put(target, file)

    def cat_file(self, path, start=None, end=None, **_):
        if (start or 0) < 0 or (end or 0) < 0:
            size = self.info(path)["size"]
            start, end = (None if at is None else at + size if at < 0 else at for at in (start, end))
        return storage.get(self._strip_protocol(path), start if end is None else start or 0, end)

    def pipe_file(self, path, value, **_):
        storage.put(self._strip_protocol(path), value)

    def get_file(self, rpath, lpath, **_):
        storage.download(self._strip_protocol(rpath), os.fspath(lpath))

    def put_file(self, lpath, rpath, **_):
        if os.path.isdir(lpath):
            self.makedirs(rpath, exist_ok=True)
        else:
            storage.upload(os.fspath(lpath), self._strip_protocol(rpath))

    def modified(self, path):
        return datetime.fromtimestamp(self.info(path)["mtime"], tz=timezone.utc)

    def _open(self, path, mode="rb", block_size=None, **_):
        if mode == "rb":
            return _Reader(self, path, mode, block_size or storage._BLOCK_BYTES)
        if mode not in ("wb", "xb"):
            raise ValueError(f"files in the run's storage can only be written as a whole, not with mode {mode!r}")
        if mode == "xb" and self.exists(path):
            raise FileExistsError(path)
        return _Writer(path)


def _spool():
    """Opens a temporary file. It is in the home folder, because `/tmp` is in memory in a sandbox."""
    return tempfile.SpooledTemporaryFile(_SPOOL_BYTES, dir=os.environ.get("HOME"))


class _Reader(AbstractBufferedFile):
    """Reads a file with one request for each range. Fails if the file is replaced in between."""

    _etag = None

    def _fetch_range(self, start, end):
        headers = {"range": f"bytes={start}-{end - 1}"}
        data, received = storage._request("GET", self.path, headers=headers, want_headers=True)
        self._etag = self._etag or received["etag"]
        if received["etag"] != self._etag or not received["content-range"].endswith(f"/{self.size}"):
            raise storage.StorageError(f"{self.path} was replaced while it was read; open it again")
        return data


class _Writer(io.RawIOBase):
    """Collects what is written, and stores it when the file is closed, unless there was an error."""

    def __init__(self, path):
        self._path = path
        self._file = _spool()
        self._failed = False

    def writable(self):
        return True

    def write(self, data):
        try:
            self._file.write(data)
        except BaseException:
            # Python closes unused files by itself. An incomplete file must not replace a complete one then.
            self._failed = True
            raise
        return len(memoryview(data).cast("B"))

    def tell(self):
        return self._file.tell()

    def discard(self):
        self._failed = True
        self.close()

    def __exit__(self, kind, *_):
        self._failed = self._failed or kind is not None
        self.close()

    def close(self):
        if self.closed:
            return
        _write_errors.pop(self._path, None)
        try:
            if not self._failed:
                storage.put(self._path, self._file)
        except Exception as error:
            _write_errors[self._path] = error
            raise
        finally:
            self._file.close()
            super().close()


def _with_write_errors(copy_files):
    """Wraps pyarrow's `copy_files`, with which Ray Train saves checkpoints, so that it raises write errors.

    The original ignores errors at the close of a file, which is when this file system stores it.
    """

    @functools.wraps(copy_files)
    def copy(source, destination, *rest, **options):
        copy_files(source, destination, *rest, **options)
        target = f"/{StorageFileSystem._strip_protocol(destination)}"
        for path in list(_write_errors):
            if f"/{path}/".startswith(f"{target.rstrip('/')}/"):
                raise _write_errors.pop(path)

    return copy


# This also runs in Ray Train's workers: they import this module when they receive the file system.
with contextlib.suppress(ImportError):
    import pyarrow.fs

    pyarrow.fs.copy_files = _with_write_errors(pyarrow.fs.copy_files)
