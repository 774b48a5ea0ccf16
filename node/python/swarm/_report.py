"""`swarm.report`: sends a job's progress and metrics to its node."""

from __future__ import annotations

import os
import sys

# Type checkers take this for the one of `typing`, whose import takes time.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any, SupportsFloat, SupportsInt

_MAX_METRICS = 32
_MAX_NAME = 64
# The largest whole number that JavaScript, and so the node, represents exactly.
_MAX_STEP = 2**53 - 1
_TIMEOUT_S = 5

_warned: set[str] = set()


def report(step: SupportsInt = 0, **metrics: SupportsFloat) -> bool:
    """Reports progress and metrics to the requester: `swarm.report(step=20, loss=0.25, epoch=2)`.

    Metrics are numbers, or anything else that `float()` accepts. Up to 32 are allowed, with names of at most 64 ASCII
    characters and no spaces. `swarm job show` and `swarm run` display the latest report, and studies use it to make
    decisions. Reports are throttled to about two per second, keeping the latest. Reporting never fails the program:
    invalid values are dropped, with one warning on stderr. Outside Swarm, this does nothing.
    Returns whether the node accepted the report.
    """
    return send(step, metrics)


# Pickles use this name, which providers of every release have.
report.__module__ = "swarm"


def send(step: Any, metrics: Mapping[str, Any], now: bool = False) -> bool:
    """With `now`, the node sends the report at once, unless there were several such reports in a row."""
    api = os.environ.get("SWARM_API")
    if not api:
        return False
    # These take 30 ms to import, so programs that report nothing do without them.
    import http.client
    import json
    import urllib.parse

    body = json.dumps({"step": _valid_step(step), "metrics": _valid_metrics(metrics), **({"now": True} if now else {})})
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(api).netloc, timeout=_TIMEOUT_S)
    try:
        connection.request("POST", "/report", body, {"content-type": "application/json"})
        response = connection.getresponse()
        if response.status != 204:
            _warn_once(f"swarm.report was refused: {response.read().decode(errors='replace')}")
        return response.status == 204
    except (OSError, http.client.HTTPException) as error:
        _warn_once(f"swarm.report could not reach the node: {error}")
        return False
    finally:
        connection.close()


def _valid_step(step: Any) -> int:
    """Returns the step as an int, or 0 if it is invalid."""
    # The program's own objects can raise anything.
    try:
        number = int(step)
    except Exception:
        number = -1
    if 0 <= number <= _MAX_STEP:
        return number
    _warn_once(f"swarm.report ignores the step: this {type(step).__name__} is not a whole number of 0 or more")
    return 0


def _valid_metrics(metrics: Mapping[str, Any]) -> dict[str, float | str]:
    """Returns the valid metrics as JSON takes them."""
    import math

    valid: dict[str, float | str] = {}
    for name, value in metrics.items():
        try:
            # Torch warns about converting a tensor that requires a gradient, as a loss does.
            number = float(value.detach() if hasattr(value, "detach") else value)
        except Exception:
            _warn_once(f"swarm.report ignores {name}: float() does not accept this {type(value).__name__}")
            continue
        if not _is_name(name) or len(valid) == _MAX_METRICS:
            _warn_once(f"swarm.report ignores {name!r}: at most {_MAX_METRICS} names of at most {_MAX_NAME} characters")
            continue
        # JSON has no NaN or infinity, but whoever watches the job should see that its loss diverged.
        infinities = {math.inf: "Infinity", -math.inf: "-Infinity"}
        valid[name] = number if math.isfinite(number) else infinities.get(number, "NaN")
    return valid


def numbers_in(values: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the entries that are numbers. Ray's results also have names, dates and nested values."""

    def is_number(value: Any) -> bool:
        try:
            float(value)
            return not isinstance(value, (str, bytes))
        except (TypeError, ValueError):
            return False

    return {name: value for name, value in values.items() if is_number(value)}


def _is_name(name: str) -> bool:
    return 0 < len(name) <= _MAX_NAME and all("!" <= character <= "~" for character in name)


def _warn_once(text: str) -> None:
    if text in _warned:
        return
    _warned.add(text)
    # Python's `warnings` can be set to raise errors, and stderr can be closed. Neither may end the program.
    try:
        print(text, file=sys.stderr, flush=True)
    except Exception:
        pass
