"""Submits programs with the fields of jobs, as `swarm run` does."""

from __future__ import annotations

import difflib
import os
import re
import sys
import tempfile
import time
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Callable

from swarm._client import hub, node, notices
from swarm._client.fields import Fields

if TYPE_CHECKING:
    from swarm._client.calls import Packed

COMMAND = ["python", "-m", "_swarm_call"]
# Calls in a loop, or several at once, take turns where there are fewer machines. What nobody has fails at once.
DEFAULTS: dict[str, Any] = {"wait": "1h"}
# A node that sees no provider within this time of its start will not see one soon.
_JOIN_S = 8.0
# Any provider has these.
_ANY = {
    **{"nodes": 1, "cpus": 0, "memoryMib": 0, "maxPriceMicroPerGpuHour": 0, "acceptClaimed": True},
    **{"region": "", "ray": "", "python": "", "termMs": 1, "durationMs": 0},
}


class FunctionWithFields:
    """A function with the fields of its jobs: the base of `swarm.Function`."""

    __wrapped__: Callable[..., Any]
    _fields: dict[str, Any]


def is_inside() -> bool:
    """Whether this program runs in a job."""
    return bool(os.environ.get("SWARM_API"))


def check_outside() -> None:
    if is_inside():
        raise RuntimeError("a job cannot start other jobs: call the function directly, or use Ray in the job")


def name_of(function: Callable[..., Any]) -> str:
    """What the job is called."""
    name = getattr(function, "__name__", "") or type(function).__name__
    return "function" if name == "<lambda>" else name[:32]


def working_folder(fields: Mapping[str, Any]) -> str:
    folder: str = os.fspath(fields.get("working_dir", "."))
    return os.path.abspath(os.path.expanduser(folder))


def submit(command: list[str], fields: Mapping[str, Any]) -> str:
    """Starts a program, and returns the id of its job."""
    _ensure_node(fields)
    _log_in(fields)
    _warn_of_strangers(fields)
    answer = node.ask("POST", "run/job", _asked(command, fields))
    _report_upload(answer)
    return str(answer["job"])


def submit_call(packed: Packed, fields: Mapping[str, Any], **more: Any) -> dict[str, Any]:
    """Starts a job that calls a function, or a map if `more` has its inputs."""
    from swarm._client.calls import imports

    _ensure_node(fields)
    _log_in(fields)
    _warn_of_strangers(fields)
    notices.say(packed.notices(fields.get("env") or {}))
    notices.say(notices.of_outside(packed.outside, bool(fields.get("data"))))
    with tempfile.TemporaryDirectory(prefix="swarm-call-") as folder:
        asked = _asked([*COMMAND, fields["name"]], fields)
        asked["job"]["env"] = {**asked["job"].get("env", {}), **packed.write(folder)}
        asked["callerPython"] = "{}.{}".format(*sys.version_info)
        # The node finds such paths in a command, but not in a pickle.
        if packed.names_data and fields.get("data"):
            asked["job"].setdefault("isolation", "paths")
        if packed.needs_same_python:
            asked["job"].setdefault("python", asked["callerPython"])
        asked |= {"alsoFrom": [folder], "imports": imports(working_folder(fields)), **more}
        answer: dict[str, Any] = node.ask("POST", "run/map" if more else "run/job", asked)
        _report_upload(answer)
        return answer


def check_names(fields: Mapping[str, Any]) -> None:
    known = list(Fields.__annotations__)
    for name in fields:
        if name not in known:
            near = difflib.get_close_matches(name, known, 1)
            advice = f"did you mean `{near[0]}`?" if near else f"valid arguments are {', '.join(known)}"
            raise TypeError(f"unknown argument `{name}`: {advice}")


def is_url(place: object) -> bool:
    """`pathlib` turns `s3://` into `s3:/`."""
    return re.match(r"([a-z][a-z\d+.-]*:/|s3:|https?:)/", str(place), re.IGNORECASE) is not None


def _log_in(fields: Mapping[str, Any]) -> None:
    sets = fields.get("data")
    places = [fields.get("output"), *(sets.values() if isinstance(sets, Mapping) else [])]
    if any(str(place).startswith("hf:") for place in places):
        hub.send_token()
    urls = [place for place in places if isinstance(place, str) and place.startswith("s3://")]
    if urls:
        from swarm._client import program

        program.log_in(urls)


def _warn_of_strangers(fields: Mapping[str, Any]) -> None:
    files = fields.get("env_file") or []
    variables = [*(fields.get("env") or {}), *([files] if isinstance(files, (str, os.PathLike)) else files)]
    sets = fields.get("data") or {}
    caller_only = os.environ.get("SWARM_ONLY", "")
    # The submission reports fields of the wrong type.
    if fields.get("only") is not None or not isinstance(sets, Mapping) or not (variables or sets or caller_only):
        return
    data = [{"name": name} if path is None else {"name": name, "path": _address(path)} for name, path in sets.items()]
    job = {"variables": variables, "data": data}
    warning = node.ask("POST", "privacy/check", {"jobs": [job], "callerOnly": caller_only}).get("warning")
    if warning:
        notices.say([f'{warning}; choose with only="mine", "friends" or "anyone", or for all jobs with `swarm only`'])


def _address(path: str | os.PathLike[str]) -> str:
    text = os.fspath(path)
    return text if text.startswith(("hf:", "job:")) or is_url(text) else os.path.abspath(os.path.expanduser(text))


def _report_upload(answer: Mapping[str, Any]) -> None:
    """Prints the notes on an upload, once in a program: calls in a loop upload the same folder."""
    upload = answer.get("archive", answer)
    notices.say(f"left out {note}" for note in upload.get("leftOut", []))
    notices.say(f"warning: {note}" for note in upload.get("uploadWarnings", []))
    notices.say(answer.get("warnings", []))


def _asked(command: list[str], fields: Mapping[str, Any]) -> dict[str, Any]:
    given = {_camel(name): _value(name, value) for name, value in fields.items() if value is not None}
    return {"folder": os.getcwd(), "job": {**DEFAULTS, **given, "command": command}}


def _camel(name: str) -> str:
    first, *others = name.split("_")
    return first + "".join(map(str.capitalize, others))


def _value(name: str, value: Any) -> Any:
    if name == "gpus":
        return str(value)
    if name == "env":
        missing = [each for each, text in value.items() if text is None and each not in os.environ]
        if missing:
            raise ValueError(f"env: the variable {missing[0]} is not set here: set it, or give its value")
        return {each: os.environ[each] if text is None else text for each, text in value.items()}
    return value


def _ensure_node(fields: Mapping[str, Any]) -> None:
    if os.environ.get("SWARM_ON"):
        notices.say(["warning: SWARM_ON applies only to the CLI; this machine's node manages this work"])
    check_names(fields)
    if not node.ensure():
        return
    # A job that is offered to nobody fails at once, and a new node knows nobody yet.
    until = time.monotonic() + _JOIN_S
    while time.monotonic() < until:
        if node.ask("POST", "providers/search", {"needs": _ANY, "limit": 1})["seen"] > 0:
            return
        time.sleep(0.1)
