"""The pieces of a map (`swarm map`), for a program that starts once and processes many of them.

Use `swarm.pieces()` in programs that load a model first. Other programs are simply started once per piece.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any
from urllib.parse import SplitResult, urlsplit

_RETRY_S = 0.5
# Another thread can call done() while the loop ends the piece without a result.
_ending = threading.RLock()
# Each thread may have a loop of its own, and may start it when the others have ended.
_loop = threading.local()
# A row of a CSV file, with its end. A quoted field stands between separators, and can contain line breaks.
_ROW = re.compile(r'(?:[^\n"]+|(?<![^,;\t\n])"[^"]*(?:""[^"]*)*"(?![^,;\t\r\n])|")*\n')


class Piece:
    """One piece of work: a file, a range of lines from a file, a number or a word."""

    def __init__(
        self,
        number: int,
        word: str = "",
        path: str | None = None,
        source: str | None = None,
        finish: Callable[[int, bytes], None] = lambda status, data: None,
        is_csv: bool = False,
    ) -> None:
        # As in the table of results, from 1 on.
        self.number = number
        # The number, the word or the name of the file. Empty for lines.
        self.word = word
        # Where the file is, if the piece is one.
        self.path = path
        self._source = source
        self._finish = finish
        self._is_csv = is_csv
        self._data: bytes | None = None
        self._on_late: Callable[[], object] | None = None
        self.is_done = False

    @property
    def data(self) -> bytes:
        """The content as bytes: the file, the lines or the word."""
        source = self.path or self._source
        if source is None:
            return self.word.encode()
        # Standard input can be read only once.
        if self._data is None or self.path is not None:
            with open(source, "rb") as file:
                self._data = file.read()
        return self._data

    @property
    def text(self) -> str:
        """The content as text, decoded from UTF-8, or from UTF-16 with a byte-order mark. The mark is stripped."""
        data = self.data
        # Three bytes hold a byte-order mark, and are too few for json to guess an encoding without one.
        text = data.decode(json.detect_encoding(data[:3]))
        if "\0" in text:
            raise ValueError(f"{self.path or f'piece {self.number}'} is not UTF-8 text: save it as UTF-8, or read piece.data")
        return text

    @property
    def lines(self) -> list[str]:
        """The lines, without line endings. As with `--chunk`, only LF and CRLF end a line, except in a table's quoted fields."""
        text = self.text
        lines = text.replace("\r\n", "\n").split("\n")
        lines = lines if lines[-1] else lines[:-1]
        if self._is_csv and text and not _are_rows_with_tabs(lines):
            rows = _ROW.findall(text if text.endswith("\n") else f"{text}\n")
            return [row[:-2] if row.endswith("\r\n") else row[:-1] for row in rows]
        return lines

    def done(self, result: Any = None) -> None:
        """Submits the piece's result. Text and bytes are sent unchanged, and anything else as a line of JSON."""
        self._end(0, _as_bytes(result))

    def failed(self, reason: object) -> None:
        """Marks the piece as failed. It is retried on another provider, and this program continues."""
        self._end(1, f"{reason}\n".encode())

    def _end(self, status: int, data: bytes) -> None:
        with _ending:
            if self._on_late is not None:
                # A thread pool can swallow the exception.
                self._on_late()
                raise RuntimeError(f"piece {self.number} is no longer active: call done() before the next loop iteration")
            if self.is_done:
                raise RuntimeError(f"piece {self.number} is already done")
            self._finish(status, data)
            self.is_done = True


def pieces() -> Iterator[Piece]:
    """Yields the pieces assigned to this program until the map is finished.

    A piece for which `done()` is not called counts as done, with no result. Outside a map, the only piece is stdin, and
    its result is printed. Inside a map, the program's output goes to the log and is not part of any result.
    """
    address = os.environ.get("SWARM_PIECES")
    if not address:
        piece = Piece(1, source="/dev/stdin", finish=_print)
        yield piece
        return
    if getattr(_loop, "has_ended", False):
        raise RuntimeError("a second loop over swarm.pieces() would get no pieces: do all the work for a piece in one loop")
    with _ending:
        # The worker would wait for that piece, and this loop for the worker.
        left = getattr(_loop, "piece", None)
        if left is not None and not left.is_done:
            left.failed("the program left its loop over swarm.pieces() without calling done() for this piece, and started another")
    url = urlsplit(address)
    stdout = os.fstat(1).st_ino
    while True:
        for stream in (sys.stdout, sys.stderr):
            # What a piece has printed belongs in its own log.
            with contextlib.suppress(AttributeError, OSError, ValueError):
                stream.flush()
        asked = {"logs": _log_files(), "stdout": stdout}
        given = json.loads(_ask(url, f"{url.path}?{url.query}", json.dumps(asked).encode()))
        if given is None:
            _loop.has_ended = True
            return
        number = given["piece"]
        os.environ["SWARM_PIECE"] = str(given["number"])

        def finish(status: int, data: bytes, number: str = number) -> None:
            _ask(url, f"/done?piece={number}&exit={status}", data)

        piece = Piece(given["number"], given["word"], given["path"], given["source"], finish, given.get("csv", False))
        _loop.piece = piece
        yield piece
        with _ending:
            if not piece.is_done:
                piece.done()
                piece._on_late = lambda: _ask(url, "/late", b"")


def _are_rows_with_tabs(lines: list[str]) -> bool:
    """Many TSV files know no quoting: if each line has all columns, a quotation mark is text."""
    return len({line.count("\t") for line in lines}) == 1 and "\t" in lines[0]


def _log_files() -> list[str]:
    """The files of `logging`. They may stay open between pieces, because each record is written whole."""
    logging = sys.modules.get("logging")
    if logging is None:
        return []
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    handlers = [handler for logger in loggers for handler in getattr(logger, "handlers", ())]
    return [os.path.realpath(each.baseFilename) for each in handlers if isinstance(each, logging.FileHandler)]


def _ask(url: SplitResult, path: str, body: bytes) -> bytes:
    """The worker is a process beside this one, so an error is brief unless the worker has exited."""
    for left in reversed(range(10)):
        connection = http.client.HTTPConnection(url.netloc)
        try:
            connection.request("POST", path, body)
            response = connection.getresponse()
            answer = response.read()
            if response.status != 200:
                raise RuntimeError(f"the map worker failed: {answer.decode(errors='replace')}")
            return answer
        except ConnectionRefusedError:
            # The job is being stopped. The loop ends without an error, so that the program can save its work.
            return b"null"
        except (OSError, http.client.HTTPException):
            if left == 0:
                raise
            time.sleep(_RETRY_S)
        finally:
            connection.close()
    raise AssertionError


def _as_bytes(result: Any) -> bytes:
    if result is None:
        return b""
    if isinstance(result, (bytes, bytearray, memoryview)):
        return bytes(result)
    if isinstance(result, str):
        return result.encode() if result.endswith("\n") else f"{result}\n".encode()
    return f"{json.dumps(result, ensure_ascii=False, default=_plain)}\n".encode()


def _plain(value: Any) -> Any:
    # A list would drop the labels of a pandas Series, such as those of `value_counts()`.
    if hasattr(value, "tolist") and hasattr(value, "keys") and list(value.keys()) != list(range(len(value))):
        raise TypeError("a result cannot contain a Series with labels: pass its to_dict() or tolist() to done()")
    # Arrays and tensors have this method.
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(f"a result cannot contain a {type(value).__name__}: pass text, bytes or a JSON-serializable value to done()")


def _print(status: int, data: bytes) -> None:
    out = (sys.stderr if status else sys.stdout).buffer
    out.write(data)
    out.flush()
