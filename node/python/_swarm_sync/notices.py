"""What the user and the node are told."""

from __future__ import annotations

import functools
import http.client
import json
import os
import sys
import urllib.parse
from contextlib import closing
from dataclasses import dataclass
from typing import NoReturn

MODE = os.environ.get("SWARM_SYNC", "")


class SyncError(RuntimeError):
    """Training cannot continue correctly."""


@dataclass
class Usage:
    """Totals of this process."""

    waited_s: float = 0
    sent_bytes: int = 0


usage = Usage()


def refuse(what: str, advice: str = "Run without --sync") -> NoReturn:
    raise SyncError(f"--sync {MODE} does not work with {what}. {advice}")


def say(text: str) -> None:
    sys.stderr.write(f"swarm: {text}\n")
    sys.stderr.flush()


say_once = functools.cache(say)


def note(text: str) -> None:
    """Logs a line that also belongs in the job's summary."""
    say(text)
    tell_node("note", text=text)


def tell_node(event: str, **fields: object) -> None:
    api = os.environ.get("SWARM_API")
    if not api:
        return
    try:
        with closing(http.client.HTTPConnection(urllib.parse.urlsplit(api).netloc, timeout=30)) as node:
            node.request("POST", "/sync", json.dumps({"event": event, **fields}), {"content-type": "application/json"})
            node.getresponse().read()
    except (OSError, http.client.HTTPException) as error:
        say_once(f"--sync could not reach the node: {error}")
