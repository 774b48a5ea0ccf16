"""`swarm.run` and `swarm.start`: run programs on remote machines."""

from __future__ import annotations

import os
import shlex
from typing import TYPE_CHECKING, Any

from swarm._client import node, notices, submission
from swarm._client.functions import result_of
from swarm._client.job import Job, in_thread, result_or_stop

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from swarm._client.fields import Fields
    from swarm._client.pictures import Files


def start(program: str | os.PathLike[str], *args: Any, **fields: Unpack[Fields]) -> Job[Files]:
    """Starts a program remotely without waiting for it: `swarm.start("train.py", nodes=2, gpus="24GB..")`.

    `program` is a Python file or a command line. Keyword arguments are named after the flags of `swarm run`.
    """
    return _job(submission.submit(_command(program, args), fields))


def run(program: str | os.PathLike[str], *args: Any, **fields: Unpack[Fields]) -> Job[Files]:
    """Like `start`, but streams the program's output and waits for it to exit. Raises a JobError if it fails.

    Ctrl+C also cancels the job.
    """
    from swarm._client.following import follow

    job = start(program, *args, **fields)
    follow(job)
    return job


async def run_async(program: str | os.PathLike[str], *args: Any, **fields: Unpack[Fields]) -> Job[Files]:
    """Async version of `run` that prints nothing. Canceling the task cancels the job."""
    job = await in_thread(lambda: start(program, *args, **fields))
    await result_or_stop(job)
    return job


def find(job: str) -> Job[Any]:
    """Returns a job of the local node by its ID, regardless of which client submitted it."""
    return _job(node.ask("GET", f"jobs/{node.part(job)}")["job"])


def jobs(limit: int = 20) -> list[Job[Any]]:
    """Lists the local node's recent jobs, newest first."""
    return [_job(each["job"]) for each in node.ask("GET", "jobs", limit=limit)["jobs"]]


def _job(id: str) -> Job[Any]:
    return Job(id, _result_of)


def _result_of(job: Job[Any]) -> Any:
    if job._is_call:
        return result_of(job)
    if "startedAt" in job.view:
        notices.say(notices.of_packages(node.ask("POST", f"jobs/{node.part(job.id)}/result", {})))
    return job.check()._files()


def _command(program: str | os.PathLike[str], args: tuple[Any, ...]) -> list[str]:
    text = os.fspath(program)
    is_file = isinstance(program, os.PathLike) or bool(args) or " " not in text.strip() or os.path.exists(text)
    first = text if is_file else (shlex.split(text) or [""])[0]
    words = [text, *(os.fspath(each) if isinstance(each, os.PathLike) else str(each) for each in args)]
    if not first.endswith(".py"):
        return words
    return ["python", *words] if is_file else [f"python {text}"]
