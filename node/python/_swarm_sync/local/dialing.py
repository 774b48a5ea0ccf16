"""Connects every process to every other. The higher ID dials, so nobody needs to know a replacement's address."""

from __future__ import annotations

import os
import socket
import threading
from collections.abc import Callable
from contextlib import suppress

from ..place import Place
from .connection import Connection, sockets, spawn

# Each pair has two connections, so that collectives and heartbeats never queue behind an update.
CONTROL, BULK = LANES = (0, 1)
_VERSION = 1
_PORT_VARIABLE = "SWARM_SYNC_PORT"
_FIRST_PORT = int(os.environ.get(_PORT_VARIABLE, "19000"))
_HELLO_TIMEOUT_S = 60
_RETRY_S = 0.2


class Dialer:
    def __init__(self, place: Place, on_peer: Callable[[int, list[Connection]], None]) -> None:
        self._place, self._on_peer = place, on_peer
        self._host = place.hosts[place.node_of(place.rank)]
        self._lanes: dict[int, dict[int, Connection]] = {}
        self._lock, self._closed = threading.Lock(), threading.Event()
        self._server = socket.create_server(self._address(place.rank), backlog=2 * place.world)
        sockets.add(self._server)
        # A command such as `trl sft` joins a process group, and then launches workers that make another.
        os.environ[_PORT_VARIABLE] = str(_FIRST_PORT + place.per_node)

    def start(self) -> None:
        spawn(self._accept)
        place = self._place
        for rank in range(place.world):
            if rank < place.rank or (place.replacement and rank not in place.siblings(place.rank)):
                for lane in LANES:
                    spawn(self._dial, rank, lane)

    def close(self) -> None:
        self._closed.set()
        with suppress(OSError):
            self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()

    def _address(self, rank: int) -> tuple[str, int]:
        return self._place.hosts[self._place.node_of(rank)], _FIRST_PORT + rank % self._place.per_node

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                link, (host, _) = self._server.accept()
                spawn(self._greet, Connection(link, host != self._host), None)

    def _dial(self, rank: int, lane: int) -> None:
        address = self._address(rank)
        while not self._closed.is_set():
            with suppress(OSError):
                link = socket.create_connection(address, 5, (self._host, 0))
                if self._greet(Connection(link, address[0] != self._host), lane):
                    return
            self._closed.wait(_RETRY_S)

    def _greet(self, connection: Connection, dialed_lane: int | None) -> bool:
        """A process that is already connected is refused: it has begun its next process group, and tries again."""
        own = {"version": _VERSION, "id": self._place.id, "world": self._place.world}
        with suppress(OSError, ValueError, KeyError, TypeError):
            connection.link.settimeout(_HELLO_TIMEOUT_S)
            if dialed_lane is not None:
                connection.send({**own, "lane": dialed_lane})
            hello, _ = connection.receive()
            connection.link.settimeout(None)
            peer, lane = int(hello["id"]), LANES.index(hello["lane"])
            fits = hello["version"] == _VERSION and hello["world"] == own["world"]
            with self._lock:
                lanes = self._lanes.setdefault(peer, {})
                if fits and lane not in lanes and (peer > own["id"]) == (dialed_lane is None):
                    if dialed_lane is None:
                        connection.send({**own, "lane": lane})
                    lanes[lane] = connection
                    if len(lanes) == len(LANES):
                        self._on_peer(peer, [lanes[each] for each in LANES])
                    return True
        connection.close()
        return False
