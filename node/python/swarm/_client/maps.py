"""`swarm.map`: apply a function to many items in parallel."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import functools
import os
import pathlib
import re
import secrets
import shutil
import sys
import weakref
from collections.abc import AsyncIterator, Generator, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Callable, Generic, TypeVar

from swarm._client import node, notices, submission
from swarm._client.fields import Fields
from swarm._client.job import check_returned, each_in_thread, in_thread
from swarm._client.outcomes import read, returned
from swarm._client.submission import FunctionWithFields, check_outside, name_of

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")
R = TypeVar("R")

# More pieces than this cost time and show no progress that anybody sees.
_MAX_PIECES = 1000
_CLOSE_S = 60


class MapFields(Fields, total=False):
    check: float | None
    max_cost: float | str | None  # type: ignore[misc]  # A map also takes None.


def map(
    function: Callable[[T], R], items: Iterable[T], *, chunksize: int | None = None, **fields: Unpack[MapFields]
) -> Map[R]:
    """Calls a function for each item, in parallel on all available providers, and yields the results in input order.

    `for vector in swarm.map(embed, texts, gpus="24GB.."): …`. If all items are `pathlib.Path`s of files, the files
    are uploaded. A provider processes `chunksize` items at a time. Leaving or interrupting the loop cancels the rest.
    `check=0.05` repeats that share of the pieces on other providers, and `max_cost` limits the total cost,
    in credits or like "5USD".
    """
    check, max_cost = fields.pop("check", None), fields.pop("max_cost", None)
    limits: dict[str, Any] = {}
    if check is not None:
        if not 0 < check <= 1:
            raise ValueError(f"check is {check}, and must be a share above 0 and up to 1, like 0.05")
        limits["check"] = {"share": check}
    if isinstance(max_cost, str):
        limits["maxCost"] = max_cost
    elif max_cost is not None:
        if not 1e-6 <= max_cost < 1e9:
            raise ValueError(f"max_cost is {max_cost}, and must be a number of credits above 0")
        limits["maxCostMicro"] = round(max_cost * 1e6)
    if isinstance(function, FunctionWithFields):
        return start_map(function.__wrapped__, items, chunksize, {**function._fields, **fields}, **limits)
    if isinstance(function, functools.partial) and isinstance(function.func, FunctionWithFields):
        bound = functools.partial(function.func.__wrapped__, *function.args, **function.keywords)
        return start_map(bound, items, chunksize, {**function.func._fields, **fields}, **limits)
    return start_map(function, items, chunksize, fields, **limits)


class Map(Generic[R], Iterator[R]):
    """An iterator over a map's results. In async code, `async for` yields them, and `await` returns them as a list."""

    def __init__(
        self, name: str, output: str, count: int, is_own: bool, computed: Mapping[str, str] | None = None, is_checked: bool = False
    ) -> None:
        """`is_own` says that the folder of the results is there for this map alone. `computed` is that of `Packed`."""
        self.name = name
        self._count = count
        self._left = count
        self._run = _Run(name, output, is_own, computed or {}, is_checked)
        self._results = self._run.read()
        # Also runs when the script ends, whatever still holds the map.
        self._finalizer = weakref.finalize(self, self._run.abandon)
        if count == 0:
            self._finalizer.detach()

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Map[R]:
        return self

    def __next__(self) -> R:
        if self._left == 0:
            raise StopIteration
        try:
            ended = None if self._run.is_closed else next(self._results, None)
            if ended is None:
                raise RuntimeError(f"{self.name} has ended, and {self._left} of its {self._count} results are missing")
            value: R = self._run.value_of(ended)
        except BaseException as error:
            self._run.close()
            if isinstance(error, (StopIteration, StopAsyncIteration)):
                # It would end the loop as if all items were done.
                raise RuntimeError(f"the function of {self.name} raised {type(error).__name__}") from error
            raise
        self._left -= 1
        if self._left == 0:
            # Files of the last pieces may still be on their way.
            next(self._results, None)
            self._run.close()
        return value

    @property
    def view(self) -> dict[str, Any]:
        """The map's current details, as returned by `GET /v1/maps/{map}`."""
        found: dict[str, Any] = node.ask("GET", f"maps/{node.part(self.name)}")
        return found

    def stop(self) -> None:
        """Stops the map and its jobs."""
        node.ask("POST", f"maps/{node.part(self.name)}/stop")

    async def __aiter__(self) -> AsyncIterator[R]:
        try:
            async for value in each_in_thread(self):
                yield value
        except asyncio.CancelledError:
            await in_thread(self._run.close)
            raise

    def __await__(self) -> Generator[Any, None, list[R]]:
        async def collect() -> list[R]:
            return [value async for value in self]

        return collect().__await__()

    def __repr__(self) -> str:
        return f"<swarm map {self.name!r} of {self._count} items>"


class _Run:
    """A map on the node. It does not refer to its `Map`, so that a loop that is left ends it at once."""

    def __init__(self, name: str, output: str, is_own: bool, computed: Mapping[str, str], is_checked: bool) -> None:
        self.name = name
        self.is_closed = False
        self._output = output
        self._is_own = is_own
        self._computed = computed
        self._is_checked = is_checked
        self._is_strict = False
        self._is_read = False
        self._is_over = False
        self._process = os.getpid()

    @property
    def view(self) -> dict[str, Any]:
        found: dict[str, Any] = node.ask("GET", f"maps/{node.part(self.name)}")
        return found

    def read(self) -> Iterator[dict[str, Any]]:
        """What became of each item."""
        from swarm._client.following import Status

        self._is_read = True
        with Status(lambda: "" if self.is_closed else _status(self.view)) as status:
            for number, ended in enumerate(self._pieces(), 1):
                if ended is None:
                    raise RuntimeError(self._why_failed(number))
                status.clear()
                yield from ended
        self._is_over = True
        notices.say(notices.of_files(os.path.join(self._output, "files"), self.name.rpartition("-")[0]))

    def value_of(self, ended: dict[str, Any]) -> Any:
        name = self.name.rpartition("-")[0]
        try:
            value = read(ended, self._output)
            if self._is_strict:
                check_returned(ended, value, name)
        except BaseException:
            self._is_own = False
            raise
        notices.say(notices.after(ended, name, self._computed))
        return returned(ended, value)

    def abandon(self) -> None:
        """A map that was never read may be there for its files, and goes on unless the script has failed."""
        has_failed = hasattr(sys, "last_value") and not hasattr(sys, "ps1")
        if os.getpid() == self._process and (self._is_read or has_failed):
            self.close()

    def close(self) -> None:
        """Ends the map. Only files that the function has written are left, and results that were refused."""
        from swarm._client.following import stop_quietly

        if self.is_closed:
            return
        self.is_closed = True
        if not self._is_over:
            stop_quietly(lambda: node.ask("POST", f"maps/{node.part(self.name)}/stop", timeout=_CLOSE_S))
        stop_quietly(lambda: node.ask("DELETE", f"maps/{node.part(self.name)}", timeout=_CLOSE_S))
        with contextlib.suppress(OSError):
            os.remove(_items_file(self._output, self.name))
        if self._is_own and not os.path.isdir(os.path.join(self._output, "files")):
            shutil.rmtree(self._output, ignore_errors=True)

    def _pieces(self) -> Iterator[list[dict[str, Any]] | None]:
        """The results of each piece in order. None for one that failed."""
        from swarm._client import results

        next_piece, at, since = 1, 0, 0
        path = os.path.join(self._output, "results.txt")
        while True:
            view = node.wait_for(f"maps/{node.part(self.name)}/wait", since=since)
            since = view["version"]
            self._is_strict = view.get("strict", False)
            notices.say(view.get("warnings", ()))
            # A failed check replaces earlier results of its provider, so none is final yet.
            if self._is_checked and view["state"] == "running":
                continue
            if self._is_checked and view["state"] != "completed":
                raise RuntimeError(f"{self.name} ended before its results were checked: {view['reason'] or view['state']}")
            if verdict := notices.verdict(view):
                raise RuntimeError(f"{self.name}: {verdict}")
            notices.say(each["warning"] for each in view.get("hazards", ()))
            # Before its first result, the file may be that of an earlier map in the same folder.
            if view["done"] > 0 and os.path.exists(path):
                with open(path, "rb") as file:
                    file.seek(at)
                    for line in file:
                        if not line.endswith(b"\n"):
                            break
                        at += len(line)
                        number, _, data = line.partition(b" ")
                        for _missing in range(next_piece, int(number)):
                            yield None
                        next_piece = int(number) + 1
                        yield results.loads(base64.b64decode(data))
            if view["state"] == "running":
                continue
            if next_piece <= view["pieces"]:
                yield None
            return

    def _why_failed(self, piece: int) -> str:
        view = self.view
        reasons = [each["reason"] for each in view["failures"] if each["piece"] == piece]
        why = (reasons or [view["reason"] or f"the map is {view['state']}"])[0]
        return f"piece {piece} of {self.name} did not complete: {why.strip()}"


def start_map(
    function: Callable[..., Any], items: Iterable[Any], chunksize: int | None, fields: Mapping[str, Any], **limits: Any
) -> Map[Any]:
    """`limits` are further fields of the request."""
    check_outside()
    from swarm._client.calls import Items, Packed

    if chunksize is not None and chunksize < 1:
        raise ValueError(f"chunksize is {chunksize}, and must be 1 or more")
    folder = submission.working_folder(fields)
    pickled = Items(items, folder)
    given = pickled.given
    if not given:
        return Map("nothing", "", 0, False)
    packed = Packed(function, folder, pickled, is_checked="check" in limits)
    # A map with the same name would go on where an earlier one was.
    name = f"{_plain_name(fields.get('name') or name_of(function))}-{secrets.token_hex(4)}"
    if submission.is_url(fields.get("output")):
        raise ValueError("output: a map cannot write to a bucket; name a directory")
    output = os.path.abspath(fields.get("output") or os.path.join(_results(), name))
    os.makedirs(output, exist_ok=True)
    more: dict[str, Any]
    if pickled.files:
        more = {"inputs": [os.path.abspath(item) for item in given]}
    else:
        notices.say(_files_left_behind(given))
        with open(_items_file(output, name), "xb") as file:
            file.writelines(base64.b64encode(each) + b"\n" for each in pickled.pickles)
            # The node reads it for as long as the map runs, also after a power cut.
            file.flush()
            os.fsync(file.fileno())
        more = {"inputs": [_items_file(output, name)], "chunk": chunksize or max(1, -(-len(given) // _MAX_PIECES))}
    submission.submit_call(packed, {**fields, "name": name, "output": output}, **more, **limits)
    return Map(name, output, len(given), not fields.get("output"), packed.computed, "check" in limits)


def _files_left_behind(items: list[Any]) -> Iterator[str]:
    """Files travel with their pieces only if all items are files."""
    if any(_is_file(item) for item in items):
        other = next((item for item in items if not _is_file(item)), None)
        yield (
            f"the item {other!r:.80} is not a file, so no input files are uploaded, and the function sees only the uploaded "
            "working directory: pass only files to swarm.map"
        )


def _is_file(item: Any) -> bool:
    return isinstance(item, pathlib.Path) and os.path.isfile(item)


def _plain_name(name: str) -> str:
    return re.sub(r"[^A-Za-z0-9]+", "-", name)[:20].strip("-") or "map"


def _results() -> str:
    """The folder for results, which travels with no later job and is left out by git."""
    if not os.path.exists("swarm-results"):
        os.mkdir("swarm-results")
        with open("swarm-results/.gitignore", "w") as file:
            file.write("*\n")
    return "swarm-results"


def _items_file(output: str, name: str) -> str:
    """It has a line for each item. Its name is the map's, since the folder may have files of the user."""
    return os.path.join(output, f"{name}.items")


def _status(view: dict[str, Any]) -> str:
    if view["state"] != "running":
        return ""
    ready = sum(each["state"] == "ready" for each in view["workers"])
    if ready == 0:
        return f"swarm: {view['name']}: {view['note'] or 'looking for providers'}"
    left = f", about {view['leftMs'] / 1000:.0f} s left" if "leftMs" in view else ""
    return f"swarm: {view['name']}: {view['done']} of {view['pieces']} pieces done, providers: {ready}{left}"
