"""Exceptions for jobs and remote functions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from swarm._client.job import Job


class JobError(RuntimeError):
    """Raised when a job does not succeed. The `job` attribute gives access to its log and files."""

    def __init__(self, job: Job[Any], text: str = "") -> None:
        self.job = job
        super().__init__(text or _text(job))


class RemoteTraceback(Exception):
    """The remote traceback of an exception that was raised in a job, attached as the exception's cause."""

    def __str__(self) -> str:
        return f'\n"""\n{self.args[0]}"""'


# So people know them.
JobError.__module__ = RemoteTraceback.__module__ = "swarm"


def _text(job: Job[Any]) -> str:
    from swarm._client import node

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
