"""A model's dataset: local files if this member has all of it, and otherwise range requests to its node."""

from __future__ import annotations

import http.client
import json
import os
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

CHUNK_BYTES = 4 * 2**20
# Gemma's tokenizer has 33 MB.
MAX_SMALL_BYTES = 64 * 2**20
SMALL_SUFFIXES = (".json", ".jinja", ".txt", ".model", ".tiktoken", ".py")
# The node gives up earlier, and reports why.
SILENCE_S = 1800
BUSY_S = 90

# A proxy from the program's environment cannot reach the node.
_OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class WeightsError(RuntimeError):
    """The requested bytes do not exist or cannot be downloaded."""


class Weights:
    """Each read of a missing range is a download, so read headers in blocks. Threads may read concurrently."""

    def __init__(self, name: str) -> None:
        self._name = name
        directory = Path(os.environ.get("SWARM_DATA", "/data"), name)
        self._directory = directory if directory.is_dir() else None
        self._small_files = self._directory
        if self._directory is not None:
            paths = sorted(path for path in directory.rglob("*") if path.is_file() and path != directory / ".complete")
            self._sizes = {path.relative_to(directory).as_posix(): path.stat().st_size for path in paths}
        elif "SWARM_DATA_URL" in os.environ:
            with self._get("", {}) as listing:
                self._sizes = {file["path"]: file["sizeBytes"] for file in json.load(listing)["files"]}
        else:
            raise WeightsError(f"{directory} is not a directory: set SWARM_DATA to the parent of {name}")

    def files(self) -> dict[str, int]:
        """The size of each file, by its path in the dataset."""
        return dict(self._sizes)

    def directory(self) -> Path | None:
        """The whole dataset, if this member has it."""
        return self._directory

    def small_files(self) -> Path:
        """A directory with the config, tokenizer and index. Do not write to it."""
        if self._small_files is None:
            # It is removed with the sandbox, since a child process may outlive this one.
            directory = Path(tempfile.mkdtemp(prefix="swarm-model-"))
            for path, size in self._sizes.items():
                if path.endswith(SMALL_SUFFIXES) and size <= MAX_SMALL_BYTES:
                    (directory / path).parent.mkdir(parents=True, exist_ok=True)
                    (directory / path).write_bytes(self.read(path, 0, size))
            self._small_files = directory
        return self._small_files

    def read(self, path: str, offset: int, length: int) -> bytes:
        """Returns exactly `length` bytes, or raises WeightsError."""
        return b"".join(self.chunks(path, offset, length))

    def chunks(self, path: str, offset: int, length: int) -> Iterator[bytes]:
        """Like `read`, a few MiB at a time."""
        if path not in self._sizes:
            raise WeightsError(f"the dataset {self._name} has no file {path}")
        what = f"cannot read {length} bytes at offset {offset} of {path}"
        if not 0 <= offset <= offset + length <= self._sizes[path]:
            raise WeightsError(f"{what}: it has {self._sizes[path]} bytes")
        if length == 0:
            return
        try:
            with self._open(path, offset, length) as stream:
                while length > 0:
                    chunk = stream.read(min(length, CHUNK_BYTES))
                    if not chunk:
                        raise WeightsError(f"{what}: the last {length} did not arrive")
                    length -= len(chunk)
                    yield chunk
        except (OSError, http.client.HTTPException) as error:
            raise WeightsError(f"{what}: {error}") from error

    def _open(self, path: str, offset: int, length: int) -> BinaryIO:
        if self._directory is None:
            return self._get(path, {"Range": f"bytes={offset}-{offset + length - 1}"})
        file = (self._directory / path).open("rb")
        file.seek(offset)
        return file

    def _get(self, path: str, headers: dict[str, str]) -> BinaryIO:
        url = os.environ["SWARM_DATA_URL"] + urllib.parse.quote(f"/{self._name}/{path}")
        deadline = time.monotonic() + BUSY_S
        while True:
            try:
                return _OPENER.open(urllib.request.Request(url, headers=headers), timeout=SILENCE_S)
            except urllib.error.HTTPError as error:
                with error:
                    if error.code != 503 or time.monotonic() > deadline:
                        raise WeightsError(json.load(error)["error"]) from None
            time.sleep(0.5)
