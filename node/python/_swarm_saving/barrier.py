"""Lets the savers of all members take each step of a backup together. `node/files/storage/barrier.ts` serves it."""

from __future__ import annotations

import contextlib
import http.client
import json
import time
import urllib.parse
from http import HTTPStatus
from typing import Any

from swarm import storage

FIRST_STEP = "ready"
# The lead answers after two seconds at the latest.
_TIMEOUT_S = 4


class Abandoned(Exception):
    """Some member does not take this step."""


class Gone(Abandoned):
    """Some member has left, or the lead does not answer."""


class Barrier:
    def __init__(self, peer: str) -> None:
        """Without a peer, this member saves by itself."""
        self._peer = peer
        self._round = 0
        self.met_at = 0.0
        # The workers whose files the lead has collected.
        self.drained: list[str] = []

    def meet(self, step: str, value: Any, wait_s: float = _TIMEOUT_S) -> list[Any]:
        """Returns the values of all members, once they have all come this far."""
        if not self._peer:
            return [value]
        until = time.monotonic() + wait_s
        while True:
            status, text = self._request(step, value)
            if status == HTTPStatus.OK:
                answer = json.loads(text)
                self._round, self.drained = answer["round"], answer["drained"]
                self.met_at = time.monotonic()
                return answer["values"]
            if status not in (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.CONFLICT):
                raise Gone
            if status == HTTPStatus.CONFLICT or time.monotonic() >= until:
                raise Abandoned

    def leave(self) -> None:
        with contextlib.suppress(Abandoned):
            self.meet("left", None)

    def _request(self, step: str, value: Any) -> tuple[int, bytes]:
        body = json.dumps({"peer": self._peer, "round": self._round, "step": step, "value": value}).encode()
        address = urllib.parse.urlsplit(storage.url()).netloc
        try:
            with contextlib.closing(http.client.HTTPConnection(address, timeout=_TIMEOUT_S)) as connection:
                connection.request("PUT", "/saved-barrier", body)
                response = connection.getresponse()
                return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            raise Gone from error
