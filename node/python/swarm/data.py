"""Reads the data sets of a job, also while they are still being downloaded.

A data set given with ``--data NAME=PATH`` is in the folder ``$SWARM_DATA/NAME`` on every member, even if PATH is a
single file. All names are there from the start, and opening a file waits until it has arrived. ``files(NAME)`` waits
for each file in turn. ``urls(NAME)`` returns at once: when a program reads from a URL, the missing part is downloaded
first. This module needs only the standard library.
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
    """Raised if a data set does not exist or cannot be downloaded. The message names the file and the reason."""


def folder(name: str) -> str:
    """Returns the folder of a data set. It has a file ``.complete`` once all others have arrived."""
    return os.path.join(os.environ.get("SWARM_DATA", "/data"), name)


def sets() -> list[dict[str, Any]]:
    """Lists the job's data sets: dicts with ``name``, ``sizeBytes`` and ``haveBytes``, which this member has so far."""
    return _get("/")["sets"]


def names() -> list[str]:
    """Lists the names of the job's data sets."""
    return [each["name"] for each in sets()]


def listing(name: str) -> list[dict[str, Any]]:
    """Lists the files of a data set, sorted by path: dicts with ``path``, ``sizeBytes``, ``complete`` and ``url``."""
    return _get("/" + urllib.parse.quote(name, safe="") + "/")["files"]


def wait(name: str, path: str) -> str:
    """Waits for a file and returns its local path. The file is downloaded before others that nobody waits for."""
    address = "/" + urllib.parse.quote(name, safe="") + "/" + urllib.parse.quote(path)
    # The node answers 202 after at most two minutes if the file is not complete yet.
    while _open("HEAD", address + "?whole").status == 202:
        pass
    return os.path.join(folder(name), path)


def wait_all(name: str) -> str:
    """Waits for all files of a data set and returns its folder."""
    while _open("HEAD", "/" + urllib.parse.quote(name, safe="") + "/?whole").status == 202:
        pass
    return folder(name)


def files(name: str, rank: int = 0, world: int = 1) -> Iterator[str]:
    """Yields the local paths of a data set's files in order, each as soon as it is complete.

    To split the files among several readers, set ``world`` to their number and ``rank`` to each one's number from 0.
    """
    for each in _share(listing(name), rank, world):
        yield wait(name, each["path"])


def urls(name: str, rank: int = 0, world: int = 1) -> list[str]:
    """Lists the URLs of a data set's files in order. They are the same on every member.

    Programs can read them at once, also with range requests, as fsspec, pyarrow and urllib do. ``rank`` and ``world``
    are those of ``files``.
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
            raise DataError(f"the node does not answer at {base}: {error}") from error
        time.sleep(0.5)


def _message(error: urllib.error.HTTPError) -> str:
    # Answers to HEAD have no body, so the node also puts the message in a header.
    header = error.headers.get("x-swarm-error")
    if header:
        return urllib.parse.unquote(header)
    try:
        return json.load(error)["error"]
    except (ValueError, KeyError, OSError):
        return f"the node answered {error.code}"
