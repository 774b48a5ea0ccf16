"""Reads what a remote function has returned or raised."""

from __future__ import annotations

import pickle
from typing import Any


class RemoteTraceback(Exception):
    """The remote traceback of an exception that was raised in a job, attached as the exception's cause."""

    def __str__(self) -> str:
        return f'\n"""\n{self.args[0]}"""'


# Tracebacks and pickles use the public name.
RemoteTraceback.__module__ = "swarm"


def value_of(ended: dict[str, Any]) -> Any:
    """Returns or raises what a function has returned or raised in a job."""
    return returned(ended, read(ended))


def read(ended: dict[str, Any], kept_in: str | None = None) -> Any:
    """The value or the exception of a call. If it is refused, the error names the file `kept_in`."""
    from swarm._client import results

    kept = "" if kept_in is None else f". The result is kept in {kept_in}"
    if "value" not in ended:
        try:
            return results.loads(ended["error"] or b"N.")
        except Exception:
            # Its text tells what it was.
            return None
    try:
        return results.loads(ended["value"])
    except pickle.UnpicklingError as error:
        raise pickle.UnpicklingError(f"{error}{kept}") from None
    except ImportError as error:
        raise ImportError(
            f"the result needs a module that is missing here: {error}. Install it, or return plain values{kept}"
        ) from error


def returned(ended: dict[str, Any], value: Any) -> Any:
    """Returns or raises what `read` has read."""
    if "value" in ended:
        return value
    trace = RemoteTraceback(ended["traceback"])
    if not isinstance(value, Exception):
        raise RuntimeError(ended["traceback"].strip().rpartition("\n")[2]) from trace
    raise value from trace
