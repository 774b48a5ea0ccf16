"""Counts what the whole provider sends to the others, whichever library or communication hook sends it."""

from __future__ import annotations

import http.client
import json
import os
import time
import urllib.parse
from contextlib import closing, suppress
from typing import Any

TIMEOUT_S = 2
# Asking the node may take this long, plus this share of the time. Very short steps are then counted several at once.
_ALLOWANCE_S = 0.5
_SHARE = 0.01


def ask_node(times: dict[str, object] | None = None) -> dict[str, Any]:
    """Reports the times, if any. The answer is empty if the node gives none."""
    with suppress(KeyError, OSError, ValueError, http.client.HTTPException):
        address = urllib.parse.urlsplit(os.environ["SWARM_API"]).netloc
        with closing(http.client.HTTPConnection(address, timeout=TIMEOUT_S)) as node:
            if times is None:
                node.request("GET", "/step-times")
            else:
                node.request("POST", "/step-times", json.dumps(times), {"content-type": "application/json"})
            return dict(json.load(node.getresponse()))
    return {}


class SentBytes:
    """The interface counts WireGuard's bytes. Only the node knows those of streams."""

    def __init__(self) -> None:
        self._first: int | None = None
        self._streamed = 0
        self._due: float | None = None

    def read(self) -> int:
        now = time.monotonic()
        if self._due is None or (self._first is not None and now >= self._due):
            self.note(ask_node())
            earliest = now - _ALLOWANCE_S / _SHARE
            self._due = max(self._due or earliest, earliest) + (time.monotonic() - now) / _SHARE
        name = os.environ.get("GLOO_SOCKET_IFNAME")
        with open("/proc/net/dev") as file:
            rows = [line.partition(":") for line in file]
        return self._streamed + sum(int(counts.split()[8]) for link, _, counts in rows if link.strip() == name)

    def note(self, answer: dict[str, Any]) -> None:
        """Takes any answer of the node, since streams can also begin later, with a replacement."""
        if (count := answer.get("streamedBytes")) is not None:
            if self._first is None:
                self._first = count
            self._streamed = max(self._streamed, count - self._first)
