"""`swarm.run` and `swarm.start`: programs on other machines."""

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
    """Starts a program on other machines, and does not wait for it: `swarm.start("train.py", nodes=2, gpus="24GB..")`.

    `program` is a Python file, or a command as it is typed in a terminal. What it needs has the names of the flags of `swarm run`.
    """
    return _job(submission.submit(_command(program, args), fields))


def run(program: str | os.PathLike[str], *args: Any, **fields: Unpack[Fields]) -> Job[Files]:
    """Like `start`, but shows what the program prints and waits for its end. Raises a JobError if it fails.

    Ctrl+C ends the program too.
    """
    from swarm._client.following import follow

    job = start(program, *args, **fields)
    follow(job)
    return job


async def run_async(program: str | os.PathLike[str], *args: Any, **fields: Unpack[Fields]) -> Job[Files]:
    """Like `run`, for async code, and prints nothing. If the task is cancelled, the program ends too."""
    job = await in_thread(lambda: start(program, *args, **fields))
    await result_or_stop(job)
    return job


def find(job: str) -> Job[Any]:
    """A job of this machine's node by its id, whoever has started it."""
    return _job(node.ask("GET", f"jobs/{node.part(job)}")["job"])


def jobs(limit: int = 20) -> list[Job[Any]]:
    """The latest jobs of this machine's node, the newest first."""
    return [_job(each["job"]) for each in node.ask("GET", "jobs", limit=limit)["jobs"]]


def _job(id: str) -> Job[Any]:
    return Job(id, _result_of)


def _result_of(job: Job[Any]) -> Any:
    if job._is_call:
        return result_of(job)
    if "startedAt" in job.view:
        notices.say(notices.of_packages(node.ask("POST", f"jobs/{node.part(job.id)}/result", {})))
    return job.check().files()


def _command(program: str | os.PathLike[str], args: tuple[Any, ...]) -> list[str]:
    text = os.fspath(program)
    is_file = isinstance(program, os.PathLike) or bool(args) or " " not in text.strip() or os.path.exists(text)
    first = text if is_file else (shlex.split(text) or [""])[0]
    words = [text, *(os.fspath(each) if isinstance(each, os.PathLike) else str(each) for each in args)]
    if not first.endswith(".py"):
        return words
    return ["python", *words] if is_file else [f"python {text}"]
