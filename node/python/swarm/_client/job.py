"""A job submitted through the local node: its state, log, files and result."""

from __future__ import annotations

import asyncio
import codecs
import concurrent.futures
import os
import pathlib
import threading
from collections.abc import AsyncIterator, Generator, Iterator
from typing import TYPE_CHECKING, Any, Callable, Generic, TypeVar

import _swarm_call
from swarm._client import node, notices
from swarm._client.submission import COMMAND

if TYPE_CHECKING:
    from swarm._client.pictures import Files

T = TypeVar("T")
U = TypeVar("U")


class Job(Generic[T]):
    """A program or function that runs remotely. It keeps running if this process exits.

    In async code, `await job` is equivalent to `job.result()`, and `async for line in job.logs()` streams the log.
    """

    def __init__(self, id: str, result: Callable[[Job[T]], T]) -> None:
        self.id = id
        self._result = result
        # What a function has returned or raised, once that was read.
        self._outcome: dict[str, Any] | None = None
        # Whether a call waits for the result, and nobody else knows the job. Other results stay for `swarm.find`.
        self._is_awaited = False
        self._ended: dict[str, Any] | None = None

    @property
    def view(self) -> dict[str, Any]:
        """The job's current details, as returned by `GET /v1/jobs/{job}`."""
        found: dict[str, Any] = self._ended or node.ask("GET", f"jobs/{node.part(self.id)}")
        return found

    @property
    def name(self) -> str:
        return str(self.view["name"])

    @property
    def state(self) -> str:
        """The job's state: `offered`, `running`, `finishing`, … while it is active, then `succeeded`, `failed`, …"""
        view = self.view
        return str(view["outcome"]["cause"] if view["phase"] == "ended" else view["phase"])

    @property
    def progress(self) -> dict[str, float]:
        """The program's latest `swarm.report`, including its `step`."""
        last = self.view.get("progress")
        return {} if last is None else {"step": last["step"], **last["metrics"]}

    @property
    def exit_code(self) -> int | None:
        """The program's exit code. None while it is running, or if it never ran."""
        view = self.view
        return view["outcome"]["exitCode"] if view["phase"] == "ended" and "startedAt" in view else None

    @property
    def output(self) -> pathlib.Path:
        """The local directory that contains the log and output files once the job has finished."""
        return pathlib.Path(self.view["output"])

    @property
    def _is_call(self) -> bool:
        return bool(self.view["command"][: len(COMMAND)] == COMMAND)

    def wait(self, timeout: float | None = None) -> Job[T]:
        """Waits for the job to finish, successfully or not. Raises TimeoutError after `timeout` seconds.

        Interrupting the wait does not cancel the job.
        """
        if self._ended is None:
            try:
                self._ended = node.wait_for(f"jobs/{node.part(self.id)}/wait", timeout, until="ended")
            except TimeoutError:
                raise TimeoutError(f"{self.id} did not finish within {timeout} s and is still running") from None
            notices.say(notices.of_packages(self._ended))
            notices.say(notices.of_run(self._ended))
        return self

    def result(self, timeout: float | None = None) -> T:
        """Returns the function's return value, or a program's output files. Raises the function's exception, or a JobError.

        Blocks like `wait`.
        """
        return self._result(self.wait(timeout))

    def logs(self) -> Log:
        """Streams the program's log line by line, from the beginning."""
        return Log(self.id)

    def files(self) -> Files:
        """Returns the downloaded output files, once the job has finished. Raises a JobError if they are only in a bucket."""
        from swarm._client.pictures import Files

        return Files(iter(self._files()))

    def _files(self) -> Files:
        from swarm._client.pictures import Files, FilesInBucket

        folders = node.ask("GET", f"jobs/{node.part(self.wait().id)}/files")["folders"]
        result = node.ask("POST", f"jobs/{node.part(self.id)}/result", {})
        notices.say(notices.of_absent_files(self.id, result))
        if not any(each["folder"] for each in folders):
            upload = result.get("upload")
            if upload is not None and "problem" not in upload:
                return FilesInBucket.of(self, upload["url"])
        paths = (path for each in folders for path in _paths(each))
        return Files(path for path in paths if not (path.name == _swarm_call.RESULT and self._is_call))

    def stop(self) -> None:
        """Stops the job. The files that it has saved are downloaded."""
        node.ask("POST", f"jobs/{node.part(self.id)}/stop")

    def check(self) -> Job[T]:
        """Waits for the job to finish, and raises a JobError unless it succeeded and its result is complete."""
        if self.wait().state != "succeeded":
            raise JobError(self)
        self._check_result(node.ask("POST", f"jobs/{node.part(self.id)}/result", {}))
        return self

    def _check_result(self, result: dict[str, Any]) -> None:
        """Raises the node's verdict on a job that has succeeded."""
        if self.state == "succeeded" and (verdict := notices.verdict(result)):
            raise JobError(self, f"{self.id}: {verdict}")
        notices.say(notices.of_missing(self.id, result))

    def _error(self, text: str) -> JobError:
        return JobError(self, text)

    def __await__(self) -> Generator[Any, None, T]:
        return in_thread(self.result).__await__()

    def __repr__(self) -> str:
        return f"<swarm job {self.id} {self.name!r}: {self.state}>"

    def _repr_html_(self) -> str:
        from swarm._client.pictures import table_html

        view = self.view
        rows = [("job", f"{view['name']} ({self.id})"), ("state", self.state)]
        if view["members"]:
            rows.append(("on", ", ".join(each["name"] for each in view["members"])))
        rows += [(name, f"{value:g}" if isinstance(value, float) else str(value)) for name, value in self.progress.items()]
        files = self._files()._repr_html_() if view["phase"] == "ended" and "startedAt" in view else ""
        return table_html(rows) + files


class JobError(RuntimeError):
    """Raised when a job does not succeed. The `job` attribute gives access to its log and files."""

    # What a function has returned, if it failed only for an argument that it changed.
    value: Any = None

    def __init__(self, job: Job[Any], text: str = "") -> None:
        self.job = job
        super().__init__(text or _failure_text(job))


# Tracebacks and pickles use the public name.
JobError.__module__ = "swarm"


def check_returned(ended: dict[str, Any], value: Any, name: str, job: Any = None) -> None:
    """Raises if a function has changed the data of an argument, and returned `value` without it. A map has no `job`."""
    if ended.get("unreturned"):
        names = "".join(filter(str.isprintable, ", ".join(map(str, ended["unreturned"]))))
        advice = "return it, or change a copy. strict=False accepts that, and this error's `value` is what it returned"
        error = JobError(job, f"{name} modified {names} in the job, but not locally: {advice}")
        error.value = value
        raise error


def _failure_text(job: Job[Any]) -> str:
    view = job.view
    outcome = view["outcome"]
    what = outcome["detail"] or outcome["cause"]
    if outcome["cause"] == "succeeded":
        what = f"its result has not been downloaded yet; run `swarm job result {job.id}`"
    elif outcome["cause"] == "no-provider":
        what = "no provider accepted it"
    elif outcome["cause"] == "failed" and outcome["exitCode"] > 0:
        what = f"the program exited with code {outcome['exitCode']}"
    advice = node.ask("GET", f"jobs/{node.part(job.id)}/advice")["lines"]
    lines = [f"{view['name']} ({job.id}): {what}", *map(node.python_words, advice)]
    return "\n".join([*lines, f"for details, run `swarm job show {job.id}`"])


def _paths(listed: dict[str, Any]) -> list[pathlib.Path]:
    folder = pathlib.Path(listed["folder"])
    if not listed["isCut"]:
        return [folder / file["path"] for file in listed["files"]]
    # The node lists only the first files. A job's links could lead to the user's own.
    found = (pathlib.Path(parent, name) for parent, _, names in os.walk(folder) for name in names)
    return sorted((path for path in found if not path.is_symlink()), key=lambda path: (len(path.parts), path))


class Log:
    """The lines of a log. `str()` returns the full text once the program has exited."""

    def __init__(self, job: str) -> None:
        self._job = job

    def texts(self) -> Iterator[str]:
        """Streams the text in chunks, which may end in the middle of a line."""
        decoder = codecs.getincrementaldecoder("utf-8")("replace")
        for data in node.read_log(self._job):
            yield decoder.decode(data)

    def __iter__(self) -> Iterator[str]:
        rest = ""
        for text in self.texts():
            *lines, rest = (rest + text).split("\n")
            yield from lines
        if rest:
            yield rest

    def __aiter__(self) -> AsyncIterator[str]:
        return each_in_thread(iter(self))

    def __str__(self) -> str:
        return "\n".join(self)


async def result_or_stop(job: Job[T]) -> T:
    """The result of a job that ends if the task is cancelled."""
    try:
        return await job
    except asyncio.CancelledError:
        await in_thread(job.stop)
        raise


async def each_in_thread(items: Iterator[U]) -> AsyncIterator[U]:
    """The items of an iterator that waits for each of them."""
    end: Any = object()
    while (item := await in_thread(lambda: next(items, end))) is not end:
        yield item


async def in_thread(work: Callable[[], U]) -> U:
    """Does what waits without standing in the way of other tasks. A thread of its own, since some wait for hours."""
    # An error is a result here, since asyncio replaces some that a future raises, and their causes are lost.
    future: concurrent.futures.Future[tuple[Any, BaseException | None]] = concurrent.futures.Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result((work(), None))
        except BaseException as error:
            future.set_result((None, error))

    threading.Thread(target=run, name="swarm", daemon=True).start()
    result, error = await asyncio.wrap_future(future)
    if error is not None:
        raise error
    return result
