"""Membership and message delivery between all processes, without a server.

A process that dies may have sent a message to only some of the others. Each survivor therefore forwards what it has from
lost processes, and then lists those that it counts as lost. Once all lists agree, all survivors have the same messages.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Collection, Iterable
from dataclasses import asdict, dataclass, field, replace
from typing import Any, NamedTuple

from ..notices import SyncError
from ..place import Place
from .connection import MAX_PAYLOAD_BYTES, Connection, spawn
from .dialing import CONTROL, LANES, Dialer

_BEAT_S = 0.5
_SILENCE_S = float(os.environ.get("SWARM_SYNC_SILENCE", "10"))
# An excluded process that still runs blames whoever closes its connection. The others must hear of its exclusion first.
_CLOSE_AFTER_S = 3
_MAX_UNREAD_BYTES = 3 * MAX_PAYLOAD_BYTES
# What a message costs besides its payload, which also bounds their number.
_MESSAGE_BYTES = 1 << 16


@dataclass(frozen=True)
class Status:
    """What a process says about itself, in heartbeats and whenever others must act on it."""

    # Forward passes with gradients. Unlike optimizer steps, which AMP skips, they mark the same line on all ranks.
    position: int = 0
    # The number of the last round that it has begun, and of the last flush.
    round: int = 0
    flush: int = 0
    waiting: int = 0
    # It has built its model.
    ready: int = 0
    # The script has ended; it has raised an exception; the process needs nothing more.
    done: int = 0
    failed: int = 0
    leaving: int = 0


class Message(NamedTuple):
    lane: int
    members: list[int]
    payload: bytearray


@dataclass
class _Peer:
    lanes: list[Connection]
    # For each lane, the lost processes whose messages the peer has forwarded.
    forwarded: list[set[int]] = field(default_factory=lambda: [set() for _ in LANES])


class Mesh:
    """`changed` guards all state, and is notified whenever any of it changes."""

    def __init__(self, place: Place, timeout_s: float) -> None:
        self.place, self.timeout_s = place, timeout_s
        self.changed = threading.Condition()
        self.status = {place.id: Status()}
        self.peers: dict[int, _Peer] = {}
        self.lost: dict[int, str] = {}
        self.inbox: dict[str, dict[int, Message]] = {}
        self.error: Exception | None = None
        # How many providers must remain. With 0, any loss is an error.
        self.min_nodes = int(os.environ.get("SWARM_SYNC_MIN_NODES", "0"))
        self.progress_at = self._beat_at = time.monotonic()
        self._stalled_at = -float("inf")
        self._closing: list[tuple[float, Connection]] = []
        self._dialer = Dialer(place, self._add)
        self._dialer.start()
        spawn(self._beat)

    def present(self, processes: Iterable[int]) -> list[int]:
        with self.changed:
            return sorted(each for each in processes if each in self.peers or each == self.place.id)

    def originals(self) -> dict[int, Status]:
        """The remaining processes that started the training."""
        return {each: self.status[each] for each in self.present(range(self.place.world))}

    def update(self, announce: bool = True, **changes: int) -> None:
        with self.changed:
            own = self.status[self.place.id] = replace(self.status[self.place.id], **changes)
            for peer in self.peers.values() if announce else ():
                peer.lanes[CONTROL].send({"kind": "status", "status": asdict(own)})

    def send(self, key: str, message: Message, origin: int) -> None:
        header = {"kind": "message", "key": key, "origin": origin, "members": message.members}
        with self.changed:
            for member in self.peers.keys() & message.members:
                self.peers[member].lanes[message.lane].send(header, message.payload)

    def disagreeing(self, members: Collection[int], lane: int) -> list[int]:
        """The members that may still forward a message of a lost one."""
        lost = self.lost.keys() & members
        return [each for each in self.peers.keys() & members if not lost <= self.peers[each].forwarded[lane]]

    def block(self, awaited: Callable[[], object]) -> None:
        """Waits while `awaited` returns something. Only for helper threads: the script's thread has the deadline."""
        with self.changed:
            while awaited():
                self.check()
                self.changed.wait()

    def check(self) -> None:
        if self.error is not None:
            raise self.error

    def fail(self, error: Exception) -> None:
        with self.changed:
            self.error = self.error or error
            self.changed.notify_all()

    def lose(self, process: int, reason: str) -> None:
        """Excludes a process for good, with the others of its provider."""
        place = self.place
        with self.changed:
            if process in self.lost or self.error is not None:
                return
            has_left = self.status.get(process, Status()).leaving
            if not has_left:
                if self.min_nodes and self._has_stalled():
                    return self.fail(SyncError("this process was paused for so long that the others excluded it"))
                if place.id in place.siblings(process) or not self.min_nodes:
                    return self.fail(SyncError(f"lost {place.name(process)}: {reason}"))
            for each in [process] if has_left else place.siblings(process):
                self.lost[each] = "" if has_left else reason
                for lane in self.peers.pop(each, _Peer([])).lanes:
                    self._closing.append((time.monotonic() + _CLOSE_AFTER_S, lane))
            for key, messages in self.inbox.items():
                for origin in messages.keys() & self.lost:
                    self.send(key, messages[origin], origin)
            for peer in self.peers.values():
                self._send_lost(peer)
            self.progress_at = time.monotonic()
            self.changed.notify_all()

    def close(self) -> None:
        self.fail(SyncError("the process group was destroyed"))
        self._dialer.close()
        for _, lane in list(self._closing):
            lane.close()
        for peer in list(self.peers.values()):
            for lane in peer.lanes:
                lane.close(drain=True)

    def _has_stalled(self) -> bool:
        now = time.monotonic()
        return now - self._beat_at > _SILENCE_S - _BEAT_S or now - self._stalled_at < _SILENCE_S

    def _send_lost(self, peer: _Peer) -> None:
        for lane in peer.lanes:
            lane.send({"kind": "lost", "lost": list(self.lost.items())})

    def _add(self, process: int, lanes: list[Connection]) -> None:
        with self.changed:
            if process in self.lost or self.error is not None:
                for connection in lanes:
                    connection.close()
                return
            self.peers[process], self.status[process] = _Peer(lanes), Status()
            self._send_lost(self.peers[process])
            self.update()
            for lane in LANES:
                spawn(self._read, process, lane, lanes[lane])
            self.changed.notify_all()

    def _read(self, process: int, lane: int, connection: Connection) -> None:
        try:
            while True:
                header, payload = connection.receive()
                with self.changed:
                    if process not in self.peers:
                        return
                    self._handle(process, lane, header, payload)
                    self.changed.notify_all()
        except OSError:
            if lane != CONTROL:
                # The other connection may still bring the reason.
                time.sleep(_SILENCE_S)
            self.lose(process, "its connection closed")
        except Exception:
            self.lose(process, "it sent invalid or too much data")

    def _handle(self, sender: int, lane: int, header: dict[str, Any], payload: bytearray) -> None:
        if header["kind"] == "status":
            status = Status(**{name: int(value) for name, value in header["status"].items()})
            if status.position != self.status[sender].position and sender < self.place.world:
                self.progress_at = time.monotonic()
            self.status[sender] = status
            if status.failed and sender < self.place.world:
                self.fail(SyncError(f"{self.place.name(sender)} failed: see its error in the log"))
        elif header["kind"] == "lost":
            lost = {int(process): ascii(str(reason)[:80])[1:-1] for process, reason in header["lost"]}
            self.peers[sender].forwarded[lane] = set(lost)
            for process, reason in lost.items():
                # A replacement that cannot reach an original process is the one to go.
                if sender >= self.place.world > process:
                    spawn(self._lose_unless, sender, process)
                elif reason:
                    self.lose(process, reason)
        else:
            origin = int(header["origin"])
            unread = sum(len(each[origin].payload) + _MESSAGE_BYTES for each in self.inbox.values() if origin in each)
            if unread > _MAX_UNREAD_BYTES or not 0 <= origin <= max([*self.status, *self.lost]) + self.place.world:
                raise ValueError
            message = Message(lane, [int(each) for each in header["members"]], payload)
            self.inbox.setdefault(str(header["key"]), {}).setdefault(origin, message)
            self.progress_at = time.monotonic()

    def _lose_unless(self, replacement: int, accused: int) -> None:
        with self.changed:
            if not self.changed.wait_for(lambda: accused in self.lost, _SILENCE_S):
                self.lose(replacement, f"it cannot reach {self.place.name(accused)}")

    def _beat(self) -> None:
        """Counts silence in own beats, so that time in which this process did not run is not held against others."""
        while self.error is None:
            time.sleep(_BEAT_S)
            with self.changed:
                now = time.monotonic()
                if now - self._beat_at > _SILENCE_S - _BEAT_S:
                    self._stalled_at = now
                self._beat_at = now
                while self._closing and self._closing[0][0] < now:
                    self._closing.pop(0)[1].close()
                self.update()
                for process, peer in list(self.peers.items()):
                    for lane in peer.lanes:
                        lane.silent_beats += 1
                    is_silent = min(lane.silent_beats for lane in peer.lanes) * _BEAT_S > _SILENCE_S
                    # Loading a model can hold the GIL for long.
                    if is_silent and self.min_nodes and self.status[process].ready:
                        self.lose(process, f"it was silent for {_SILENCE_S:g} s")
