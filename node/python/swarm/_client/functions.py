"""`@swarm.job`: functions that run on other machines.

Jobs import this too, and have no cloudpickle. So the modules that need it are imported where they are used.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
import operator
import os
import sys
import tempfile
import types
from collections.abc import Coroutine, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Callable, Generic, TypeVar, overload

import _swarm_call
from swarm._client import node, notices, place, submission
from swarm._client.job import Job, JobError, check_returned, in_thread, result_or_stop
from swarm._client.outcomes import read, returned, value_of
from swarm._client.submission import FunctionWithFields, check_outside, is_inside, name_of

if TYPE_CHECKING:
    from typing_extensions import ParamSpec, Unpack

    from swarm._client.fields import Fields
    from swarm._client.maps import Map

    P = ParamSpec("P")
else:
    # Python 3.9 has no ParamSpec, and only type checkers need one.
    P = TypeVar("P")

# What the function returns, and what a call of it returns: a coroutine, if it is async.
R = TypeVar("R")
C = TypeVar("C")


class Function(FunctionWithFields, Generic[P, R, C]):
    """A remote function: each call runs in a separate job. `__wrapped__` is the original function."""

    def __init__(self, function: Callable[..., Any], fields: dict[str, Any]) -> None:
        self.__qualname__: str
        functools.update_wrapper(self, function)
        self.__wrapped__ = function
        self._fields = fields

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> C:
        """Runs the function remotely, streams its output, and returns its result or raises its exception.

        Ctrl+C also cancels the job. Inside a job, the function runs locally.
        """
        from swarm._client.following import follow

        call: Any = self.__wrapped__
        if is_inside():
            result: C = call(*args, **kwargs)
            return result
        if inspect.iscoroutinefunction(call):
            coroutine: Any = self.call_async(*args, **kwargs)
            return coroutine
        job: Job[Any] = self.start(*args, **kwargs)
        job._is_awaited = True
        return follow(job, _swarm_call.RAISED)

    def start(self, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        """Starts the function remotely without waiting. Call `result()` on the returned job to wait for it."""
        return self._pack(args, kwargs)()

    def _pack(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Callable[[], Job[R]]:
        """Packs a call with what the caller's thread and context hold now, and returns what submits it."""
        check_outside()
        from swarm._client.calls import Packed

        # A wrong call should fail here, and not elsewhere.
        inspect.signature(self.__wrapped__).bind(*args, **kwargs)
        fields = {"name": name_of(self.__wrapped__), **self._fields}
        packed = Packed((self.__wrapped__, args, kwargs), submission.working_folder(fields))
        read = functools.partial(result_of, computed=packed.computed)
        return lambda: Job(submission.submit_call(packed, fields)["job"], read)

    async def call_async(self, *args: P.args, **kwargs: P.kwargs) -> R:
        """Calls the function from async code, without printing its output. Canceling the task cancels the job."""
        job = await in_thread(self._pack(args, kwargs))
        job._is_awaited = True
        return await result_or_stop(job)

    def map(
        self, items: Iterable[Any], chunksize: int | None = None, *, check: float | None = None, max_cost: float | str | None = None
    ) -> Map[R]:
        """Calls the function for each item, in parallel on all available providers. See `swarm.map`."""
        from swarm._client import maps

        function: Callable[..., Any] = self
        return maps.map(function, items, chunksize=chunksize, check=check, max_cost=max_cost)

    def needs(self, **fields: Unpack[Fields]) -> Function[P, R, C]:
        """Returns a copy of the function with different job options: `train.needs(gpus="A100")(x)`."""
        return Function(self.__wrapped__, {**self._fields, **fields})

    def __get__(self, instance: Any, owner: Any = None) -> Any:
        return self if instance is None else Function(types.MethodType(self.__wrapped__, instance), self._fields)

    def __reduce__(self) -> Any:
        # By its name, if it can be imported there.
        found: Any = sys.modules.get(self.__module__)
        for name in self.__qualname__.split("."):
            found = getattr(found, name, None)
        pickling = sys.modules.get("_swarm_call.pickling")
        is_by_value = self.__module__ == "__main__" or (pickling is not None and pickling.is_by_value(self.__module__))
        return self.__qualname__ if found is self and not is_by_value else (operator.getitem, ((self.__wrapped__,), 0))

    def __repr__(self) -> str:
        return f"<swarm job of {self.__wrapped__!r}>"


@overload
def job(function: Callable[P, Coroutine[Any, Any, R]], /) -> Function[P, R, Coroutine[Any, Any, R]]: ...
@overload
def job(function: Callable[P, R], /) -> Function[P, R, R]: ...
@overload
def job(**fields: Unpack[Fields]) -> _Decorator: ...
def job(function: Any = None, /, **fields: Any) -> Any:
    """Decorator that makes a function run on a remote machine.

    Keyword arguments are named after the flags of `swarm run`: `@swarm.job(gpus="24GB..")`. See `Function`.
    """
    submission.check_names(fields)
    if function is None:
        return lambda given: Function(given, fields)
    if not callable(function):
        raise TypeError(f"@swarm.job takes a function, and options as keyword arguments: @swarm.job(gpus={function!r})")
    return Function(function, fields)


if TYPE_CHECKING:

    class _Decorator:
        @overload
        def __call__(
            self, function: Callable[P, Coroutine[Any, Any, R]], /
        ) -> Function[P, R, Coroutine[Any, Any, R]]: ...
        @overload
        def __call__(self, function: Callable[P, R], /) -> Function[P, R, R]: ...
        def __call__(self, function: Any, /) -> Any: ...


def result_of(job: Job[Any], computed: Mapping[str, str] | None = None) -> Any:
    """What the function of a job has returned or raised. `computed` is that of `Packed`."""
    if job._outcome is not None:
        return value_of(job._outcome)
    if "startedAt" not in job.view:
        raise JobError(job)
    result = node.ask("POST", f"jobs/{node.part(job.id)}/result", {})
    notices.say(notices.of_packages(result))
    job._check_result(result)
    paths = _result_files(result)
    ended = _outcome_in(paths) or _unpack_again(job)
    if ended is None:
        raise JobError(job)
    value = read(ended, paths[0] if paths else None)
    if job.view.get("strict"):
        check_returned(ended, value, job.name, job)
    notices.say(notices.after(ended, job.name, computed or {}))
    job._outcome = ended
    # A confined node must not choose what root deletes.
    if job._is_awaited and not place.is_confined():
        _tidy(result, paths)
    for path in paths:
        notices.say(notices.of_files(os.path.dirname(path), job.name))
    return returned(ended, value)


def _result_files(result: dict[str, Any]) -> list[str]:
    paths = (os.path.join(each["folder"], _swarm_call.RESULT) for each in result["providers"] if each["folder"])
    return [path for path in paths if os.path.isfile(path)]


def _outcome_in(paths: list[str]) -> dict[str, Any] | None:
    from swarm._client import results

    if not paths:
        return None
    with open(paths[0], "rb") as file:
        return results.loads(file.read())


def _unpack_again(job: Job[Any]) -> dict[str, Any] | None:
    """The call that waited for the result has removed its file, but the node keeps small outputs."""
    with tempfile.TemporaryDirectory(prefix="swarm-result-") as folder:
        return _outcome_in(_result_files(node.ask("POST", f"jobs/{node.part(job.id)}/result", {"output": folder})))


def _tidy(result: dict[str, Any], paths: list[str]) -> None:
    """Leaves only files that the function has written."""
    with contextlib.suppress(OSError):
        for path in paths:
            os.remove(path)
        # This ends at the first folder with something in it. The node itself keeps the log too.
        for each in result["providers"]:
            os.rmdir(each["folder"])
        os.remove(result["log"])
        os.rmdir(result["output"])
