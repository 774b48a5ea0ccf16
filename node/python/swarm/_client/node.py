"""Asks the node of this machine over its HTTP API, and starts one if none runs."""

from __future__ import annotations

import functools
import http.client
import json
import os
import re
import socket
import sys
import time
from collections.abc import Iterator
from datetime import timedelta
from typing import Any
from urllib.parse import quote, urlencode

from swarm._client import place
from swarm._client.oldest_release import OLDEST_RELEASE

_CHUNK = 1 << 16
# Stands for the dropped middle of a long log, which offsets still count.
_GAP_LINE = re.compile(rb"\n\[swarm: (\d{1,15}) bytes of this log are missing after byte (\d{1,15})\]\n")
_MAX_GAP_LINE = 100
# So long a node may be away that was started again, such as for an update.
_AWAY_S = 60
_AWAY = (ConnectionError, http.client.HTTPException)


class _Connection(http.client.HTTPConnection):
    def __init__(self, path: str, timeout: float | None = None) -> None:
        super().__init__("localhost", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        try:
            self.sock.connect(self._path)
        except OSError:
            self.sock.close()
            raise


def ask(method: str, path: str, body: Any = None, timeout: float | None = None, **query: Any) -> Any:
    """The answer of the node, which must run already. `timeout` is in seconds.

    Raises ValueError for what the node does not accept, LookupError for what it does not know, ConnectionError if it is away, and
    RuntimeError for all else.
    """
    if _changes_grants(method, path, body) and place.is_confined():
        from swarm._client import program

        text = "" if body is None else json.dumps(body, default=_plain)
        status, answer = program.send_granting(method, f"/v1/{path}", text, timeout)
        if status >= 400:
            raise _error(status, answer.encode())
        return json.loads(answer)
    connection, response = _send(method, path, body, query, timeout)
    try:
        return json.loads(response.read())
    finally:
        connection.close()


def wait_for(path: str, timeout: float | None = None, **query: Any) -> Any:
    """The answer to a question that the node answers once something has happened. Raises TimeoutError after `timeout` seconds.

    If the node is started again meanwhile, it is asked again.
    """
    deadline = None if timeout is None else time.monotonic() + timeout
    patience = _Patience()
    while True:
        left = None if deadline is None else deadline - time.monotonic()
        if left is not None and left <= 0:
            raise TimeoutError
        try:
            return ask("GET", path, timeout=left, **query)
        except (TimeoutError, socket.timeout):
            # Python 3.9 has two classes for this.
            continue
        except _AWAY:
            if patience.is_over():
                raise


def read_log(job: str) -> Iterator[bytes]:
    """The bytes of a log as they come. If the node is started again meanwhile, this goes on where it was."""
    at = 0
    recent = b""
    patience = _Patience()
    while True:
        try:
            connection, response = _send("GET", f"jobs/{part(job)}/logs", None, {"follow": True, "offset": at})
            try:
                while True:
                    data = response.read1(_CHUNK)
                    if not data:
                        return
                    text = recent + data
                    at = _offset_after(text, at - len(recent))
                    recent = text[-_MAX_GAP_LINE:]
                    yield data
            finally:
                connection.close()
        except _AWAY:
            if patience.is_over():
                raise


def _offset_after(text: bytes, start: int) -> int:
    for gap in _GAP_LINE.finditer(text):
        if start + gap.start() == int(gap[2]):
            start += int(gap[1]) - len(gap[0])
    return start + len(text)


class _Patience:
    """Says when a node that does not answer will not come back."""

    def __init__(self) -> None:
        self._asked_at = time.monotonic()
        self._away_since: float | None = None

    def is_over(self) -> bool:
        """Called after each failed question. Waits a moment before the next one."""
        now = time.monotonic()
        # A node that took the question for so long was there all that time.
        if self._away_since is None or now - self._asked_at > _AWAY_S:
            self._away_since = now
        if now - self._away_since > _AWAY_S:
            return True
        time.sleep(0.5)
        self._asked_at = time.monotonic()
        return False


def ensure() -> bool:
    """Starts a node if none runs. Returns whether it did."""
    connection = _Connection(place.socket_path())
    try:
        connection.connect()
    except (FileNotFoundError, ConnectionError):
        from swarm._client import program

        program.start_node()
        return True
    finally:
        connection.close()
    _refuse_outdated(place.socket_path())
    return False


@functools.lru_cache
def _refuse_outdated(socket_path: str) -> None:
    """An outdated node would drop the options that it does not know. Each socket is checked until it passes."""
    connection, response = _send("GET", "status", None, {})
    connection.close()
    version = response.getheader("swarm-version", "").partition(" ")[0]
    if version and _numbers(version) < _numbers(OLDEST_RELEASE):
        raise ConnectionError(
            f"the node at {socket_path} is Swarm {version}, and this package needs {OLDEST_RELEASE}: run `swarm update`"
        )


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)[:3]]


def part(text: str) -> str:
    """A name as a part of a path."""
    return quote(text, safe="")


def _changes_grants(method: str, path: str, body: Any) -> bool:
    return method == "DELETE" or path.startswith(("run/", "privacy/check")) or (path.endswith("/result") and bool(body))


def _send(
    method: str, path: str, body: Any, query: dict[str, Any], timeout: float | None = None
) -> tuple[_Connection, http.client.HTTPResponse]:
    connection = _Connection(place.socket_path(), timeout)
    data = None if body is None else json.dumps(body, default=_plain).encode()
    asked = {name: str(value).lower() if isinstance(value, bool) else value for name, value in query.items()}
    headers = {} if data is None else {"content-type": "application/json"}
    headers.update(place.token_headers())
    # With these, the node finds this user's global ignore rules of git, model hub, package indexes and time zone.
    names = ("HOME", "XDG_CONFIG_HOME", "GIT_CONFIG_GLOBAL", "SUDO_UID", "HF_ENDPOINT", "TZ")
    of_indexes = r"(PIP|UV)_((EXTRA_)?INDEX_URL|FIND_LINKS|CONFIG_FILE)|UV_(DEFAULT_)?INDEX"
    # A job gets these thread counts and seeds.
    of_libraries = r"(OMP|OPENBLAS|MKL|BLIS|NUMEXPR|NUMBA|RAYON)_NUM_THREADS|POLARS_MAX_THREADS|PYTHONHASHSEED"
    pattern = f"{of_indexes}|{of_libraries}|MKL_CBWR|CUBLAS_WORKSPACE_CONFIG|NVIDIA_TF32_OVERRIDE"
    variables = {key: value for key, value in os.environ.items() if key in names or re.fullmatch(pattern, key)}
    # The local environment is that of this Python, whether or not a shell has activated it.
    variables["VIRTUAL_ENV"] = sys.prefix
    headers["swarm-caller-env"] = urlencode({key: os.fsencode(value) for key, value in variables.items()})
    try:
        connection.request(method, f"/v1/{path}?{urlencode(asked)}", data, headers)
        response = connection.getresponse()
    except (FileNotFoundError, ConnectionRefusedError):
        connection.close()
        raise ConnectionError("no node is running on this machine: start one with `swarm start --detach`") from None
    except BaseException:
        connection.close()
        raise
    if response.status < 400:
        return connection, response
    try:
        raise _error(response.status, response.read())
    finally:
        connection.close()


def _plain(value: Any) -> Any:
    """What JSON has no form for, but arguments may be."""
    if isinstance(value, timedelta):
        return f"{round(value.total_seconds() * 1000)}ms"
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    raise TypeError(f"a {type(value).__name__} is not accepted here: {value!r}")


def _error(status: int, data: bytes) -> Exception:
    try:
        error = json.loads(data)
        message, hint = error["message"], error.get("hint")
    except (ValueError, KeyError, TypeError):
        message, hint = f"the node returned HTTP {status}", None
    text = f"{message}; {hint}" if hint else message
    if "swarm grant add" not in text:
        text = python_words(text)
    if status == 404:
        return LookupError(text)
    if status == 503:
        # It is stopping.
        return ConnectionError(text)
    return (ValueError if status in (400, 413) else RuntimeError)(text)


def python_words(text: str) -> str:
    """Flags and fields as the arguments of functions: `--max-price` and `job.maxPrice` are `max_price`."""
    text = re.sub(r"(?<![\w-])--([a-z]+(?:-[a-z]+)*)", lambda match: match[1].replace("-", "_"), text)
    field = re.match(r"(?:job\.)?([a-z]+(?:[A-Z][a-z]+)*)(?=:)", text)
    if field is None:
        return text
    name = re.sub(r"[A-Z]", lambda match: f"_{match[0].lower()}", field[1])
    return name + text[field.end() :]
