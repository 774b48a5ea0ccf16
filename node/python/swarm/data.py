"""Read a job's datasets, even while they are still downloading.

A dataset passed with ``--data NAME=PATH`` is in the directory ``$SWARM_DATA/NAME`` on every member, even if PATH is a
single file. All file names are visible from the start, and opening a file blocks until it is downloaded. ``files(NAME)``
waits for each file in turn. ``urls(NAME)`` returns immediately, and reading from a URL downloads the missing range
first. This module requires only the standard library.
"""

from __future__ import annotations

import json
import os
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from typing import Any

__all__ = ["DataError", "files", "folder", "listing", "names", "sets", "urls", "wait", "wait_all"]

# How long to repeat a request while the node is too busy to answer.
_MAX_RETRY_S = 90

# The node listens on the loopback address, which a proxy from the program's environment cannot reach.
_OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class DataError(RuntimeError):
    """Raised if a dataset does not exist or cannot be downloaded. The message includes the file and the reason."""


def folder(name: str) -> str:
    """Returns a dataset's directory. A ``.complete`` file appears in it once all files are downloaded."""
    return os.path.join(os.environ.get("SWARM_DATA", "/data"), name)


def sets() -> list[dict[str, Any]]:
    """Lists the job's datasets as dicts with ``name``, ``sizeBytes`` and ``haveBytes`` (downloaded to this member so far)."""
    return _get("/")["sets"]


def names() -> list[str]:
    """Lists the names of the job's datasets."""
    return [each["name"] for each in sets()]


def listing(name: str) -> list[dict[str, Any]]:
    """Lists a dataset's files, sorted by path, as dicts with ``path``, ``sizeBytes``, ``complete`` and ``url``."""
    return _get("/" + urllib.parse.quote(name, safe="") + "/")["files"]


def wait(name: str, path: str) -> str:
    """Prioritizes the download of a file, waits for it and returns its local path."""
    address = "/" + urllib.parse.quote(name, safe="") + "/" + urllib.parse.quote(path)
    # The node answers 202 after at most two minutes if the file is not complete yet.
    while _open("HEAD", address + "?whole").status == 202:
        pass
    return os.path.join(folder(name), path)


def wait_all(name: str) -> str:
    """Waits for all files of a dataset and returns its directory."""
    while _open("HEAD", "/" + urllib.parse.quote(name, safe="") + "/?whole").status == 202:
        pass
    return folder(name)


def files(name: str, rank: int = 0, world: int = 1) -> Iterator[str]:
    """Yields the local paths of a dataset's files in order, each as soon as it is downloaded.

    To shard the files across readers, set ``world`` to the number of readers and ``rank`` to this reader's zero-based index.
    """
    for each in _share(listing(name), rank, world):
        yield wait(name, each["path"])


def urls(name: str, rank: int = 0, world: int = 1) -> list[str]:
    """Lists the URLs of a dataset's files in order. The URLs are the same on every member.

    They can be read immediately and support range requests, for example from fsspec, pyarrow or urllib. ``rank`` and
    ``world`` work as in ``files``.
    """
    return [each["url"] for each in _share(listing(name), rank, world)]


def _share(entries: list[dict[str, Any]], rank: int, world: int) -> list[dict[str, Any]]:
    if not 0 <= rank < world:
        raise ValueError(f"rank {rank} is not in 0..{world - 1}")
    return entries[rank::world]


def _get(path: str) -> Any:
    with _open("GET", path) as response:
        return json.load(response)


def _open(method: str, path: str) -> Any:
    base = os.environ.get("SWARM_DATA_URL")
    if base is None:
        raise DataError("SWARM_DATA_URL is not set: this program was not started by Swarm")
    deadline = time.monotonic() + _MAX_RETRY_S
    while True:
        try:
            return _OPENER.open(urllib.request.Request(base + path, method=method))
        except urllib.error.HTTPError as error:
            if error.code != 503 or time.monotonic() > deadline:
                raise DataError(_message(error)) from None
        except OSError as error:
            raise DataError(f"the node is not responding at {base}: {error}") from error
        time.sleep(0.5)


def _message(error: urllib.error.HTTPError) -> str:
    # Answers to HEAD have no body, so the node also puts the message in a header.
    header = error.headers.get("x-swarm-error")
    if header:
        return urllib.parse.unquote(header)
    try:
        return json.load(error)["error"]
    except (ValueError, KeyError, OSError):
        return f"the node returned HTTP {error.code}"
