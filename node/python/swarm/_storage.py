"""The HTTP client of the job's storage, which `swarm.storage` and its fsspec file system share."""

from __future__ import annotations

import contextlib
import http.client
import io
import json
import os
import shutil
import threading
import time
import urllib.parse
from typing import Any, BinaryIO

# How long to repeat a request while the node is busy or restarts. This counts only the pauses between requests: an
# answer can take long while the node still restores the files of an earlier attempt.
_MAX_RETRY_S = 90
_TIMEOUT_S = 120
_BLOCK_BYTES = 1 << 20
_RETRY_STATUSES = (429, 502, 503)


class StorageError(OSError):
    """Raised if the storage rejects a request. The message suggests a fix."""

    # The HTTP status, for `_swarm_saving`.
    _status = 0


def url() -> str:
    """Returns the URL of the storage, `$SWARM_STORAGE`, which any HTTP client in the sandbox can use."""
    address = os.environ.get("SWARM_STORAGE")
    if not address:
        raise StorageError("SWARM_STORAGE is not set: this program was not started by Swarm")
    return address


def put(path: str, data: str | bytes | BinaryIO) -> None:
    """Writes bytes, text or an open binary file. Returns once the members that store it have a complete copy."""
    body = data.encode() if isinstance(data, str) else data
    # A file object is sent in blocks. The socket's timeout then applies to each block instead of the whole body.
    _request("PUT", path, body if hasattr(body, "seek") else io.BytesIO(body))


def get(path: str, start: int | None = None, end: int | None = None) -> bytes:
    """Reads a file, or the bytes from `start` up to but not including `end`. Raises FileNotFoundError."""
    if start is not None and end is not None and end <= start:
        return b""
    headers = {} if start is None else {"range": f"bytes={start}-{'' if end is None else end - 1}"}
    return _request("GET", path, headers=headers)


def info(path: str) -> dict[str, Any]:
    """Returns the `name`, `size`, `type` and `mtime` of a file or directory as a dict. Raises FileNotFoundError."""
    name = _clean(path)
    _, headers = _request("HEAD", path, want_headers=True)
    kind = headers.get("x-swarm-type", "file")
    size = int(headers.get("content-length", 0)) if kind == "file" else 0
    return {"name": name, "size": size, "type": kind, "mtime": int(headers.get("x-swarm-mtime", 0)) / 1000}


def exists(path: str) -> bool:
    """Returns whether a file or directory exists."""
    try:
        info(path)
        return True
    except FileNotFoundError:
        return False


def ls(path: str = "", deep: bool = False) -> list[dict[str, Any]]:
    """Lists a directory, recursively if `deep` is set. Entries have the same form as in `info`. Raises FileNotFoundError."""
    entries = json.loads(_request("GET", path, query="list&deep" if deep else "list"))
    return [{**each, "mtime": each["mtime"] / 1000} for each in entries]


def makedirs(path: str) -> None:
    """Creates a directory. Needed only for empty directories, because writing a file creates its parents."""
    _request("PUT", f"{_clean(path)}/", b"")


def remove(path: str, deep: bool = False) -> None:
    """Removes a file or an empty directory. With `deep`, removes a directory recursively. Raises FileNotFoundError."""
    _request("DELETE", path, query="deep" if deep else "")


def download(path: str, into: str | os.PathLike[str]) -> None:
    """Downloads a file or directory to a local path. To include it in the job's results, download it to `$SWARM_OUTPUT`."""
    root = _clean(path)
    if info(root)["type"] == "file":
        _save(root, into)
        return
    os.makedirs(into, exist_ok=True)
    for entry in ls(root, deep=True):
        target = os.path.join(into, entry["name"][len(root) :].lstrip("/"))
        if entry["type"] == "directory":
            os.makedirs(target, exist_ok=True)
        else:
            os.makedirs(os.path.dirname(target), exist_ok=True)
            _save(entry["name"], target)


def upload(source: str | os.PathLike[str], path: str) -> None:
    """Uploads a local file or directory to the storage."""
    if os.path.isfile(source):
        with open(source, "rb") as file:
            put(path, file)
        return
    for folder, _, names in os.walk(source):
        relative = os.path.relpath(folder, source)
        for name in names:
            upload(os.path.join(folder, name), "/".join((_clean(path), os.path.normpath(os.path.join(relative, name)))))


def _save(path: str, target: str | os.PathLike[str]) -> None:
    with open(target, "wb") as file:
        _request("GET", path, into=file)


def _clean(path: str) -> str:
    return str(path).strip("/")


_local = threading.local()


def _connection(base: urllib.parse.SplitResult) -> http.client.HTTPConnection:
    """Returns the connection of this thread."""
    made: Any = getattr(_local, "connection", (None, None))
    pid, connection = made
    # A forked process must not use its parent's connection.
    if pid != os.getpid():
        connection = http.client.HTTPConnection(base.netloc, timeout=_TIMEOUT_S, blocksize=_BLOCK_BYTES)
        _local.connection = (os.getpid(), connection)
    return connection


def _close_connection() -> None:
    _, connection = getattr(_local, "connection", (None, None))
    if connection is not None:
        connection.close()
    _local.connection = (None, None)


def _request(
    method: str,
    path: str,
    body: Any = None,
    query: str = "",
    headers: dict[str, str] | None = None,
    into: BinaryIO | None = None,
    want_headers: bool = False,
) -> Any:
    """Sends a request, and repeats it while the node is busy or cannot be reached."""
    base = urllib.parse.urlsplit(url())
    name = _clean(path) + ("/" if str(path).endswith("/") and method == "PUT" else "")
    target = f"{base.path}/{urllib.parse.quote(name)}" + (f"?{query}" if query else "")
    paused = 0.0
    pause = 0.1
    while True:
        problem = None
        try:
            if hasattr(body, "seek"):
                body.seek(0)
            if into is not None:
                into.seek(0)
                into.truncate()
            connection = _connection(base)
            # The node can refuse a request before it has all of it. Its answer tells more than the broken pipe.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                connection.request(method, target, body, {**_length(body), **(headers or {})})
            response = connection.getresponse()
            if response.status not in _RETRY_STATUSES:
                return _read(response, method, path, into, want_headers)
            problem = response.read().decode(errors="replace")
        except (ConnectionError, TimeoutError, http.client.HTTPException, BrokenPipeError) as error:
            problem = str(error) or type(error).__name__
        _close_connection()
        if paused > _MAX_RETRY_S:
            raise StorageError(f"the run's storage could not be reached: {problem}")
        time.sleep(pause)
        paused += pause
        pause = min(2, pause * 2)


def _length(body: Any) -> dict[str, str]:
    if not hasattr(body, "seek"):
        return {}
    end = body.seek(0, os.SEEK_END)
    body.seek(0)
    return {"content-length": str(end)}


def _read(response: http.client.HTTPResponse, method: str, path: str, into: BinaryIO | None, want_headers: bool) -> Any:
    if response.status == 404:
        response.read()
        raise FileNotFoundError(f"{path} is not in the run's storage")
    if response.status >= 400:
        text = response.read().decode(errors="replace")
        with contextlib.suppress(ValueError, KeyError, TypeError):
            text = json.loads(text)["error"]
        error = StorageError(f"{method} {path}: {text or response.reason}")
        error._status = response.status
        raise error
    if into is None:
        data = response.read()
        return (data, response.headers) if want_headers else data
    shutil.copyfileobj(response, into, _BLOCK_BYTES)
    if response.length:
        raise http.client.IncompleteRead(b"", response.length)
    return None
