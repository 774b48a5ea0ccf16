"""A leader's background thread. In a round, all leaders exchange a header and then their updates, piece by piece.

All decide from the same headers whether the round is a flush, and which replacement to admit.
"""

from __future__ import annotations

import json
import math
import queue
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field

from .. import codec
from ..alignment import digest
from ..notices import SyncError
from .channel import Channel
from .connection import spawn
from .dialing import BULK
from .mesh import Mesh, Message
from .streams import Streams
from .weights import Weights

# Pieces in flight, so that the link stays busy during encoding.
_WINDOW = 3
# The shared weights are as large as 20 updates. A replacement gets them over this many rounds, so that nobody stalls.
_TRANSFER_ROUNDS = 10


@dataclass
class Header:
    # The script is paused for a flush, and so its weights will not change.
    paused: bool
    # It needs a further round before the flush.
    repeats: bool
    # It has trained since the last flush.
    dirty: bool
    # The lowest position at which a script on this provider asked for the flush.
    asked_at: float
    learning_rates: list[float]
    # The replacements that it is connected to and that wait for admission.
    candidates: list[int] = field(default_factory=list)
    # How many pieces of the shared weights it has.
    pieces: int = 0

    def __post_init__(self) -> None:
        self.asked_at, self.pieces = float(self.asked_at), max(0, int(self.pieces))
        self.learning_rates, self.candidates = [*map(float, self.learning_rates)], [*map(int, self.candidates)]


@dataclass
class Outcome:
    is_flush: bool
    asked_at: float
    learning_rates: list[float]
    # The providers that sent updates, and those among them whose update was dropped.
    senders: list[int]
    rejected: dict[int, str]


class Rounds:
    def __init__(self, mesh: Mesh, weights: Weights, streams: Streams, name: str) -> None:
        """`name` identifies the models. A replacement with other ones is refused."""
        self._mesh, self._weights, self._name = mesh, weights, name
        self._channel = Channel(mesh, f"round/{name}", BULK, mesh.place.leaders, mesh.block, _WINDOW)
        self._pieces = 0 if mesh.place.replacement else len(weights.pieces)
        self._headers: queue.SimpleQueue[Header | None] = queue.SimpleQueue()
        self.is_running = False
        self.outcome: Outcome | None = None
        # Started now, since Python starts no thread at exit.
        self._thread = spawn(self._work, streams)

    @property
    def has_weights(self) -> bool:
        return self._pieces == len(self._weights.pieces)

    @property
    def number(self) -> int:
        return self._mesh.status[self._mesh.place.id].round

    def awaited(self) -> list[int]:
        """Whom the running round waits for: those who have not begun it, or else this process's own thread."""
        mesh = self._mesh
        late = [each for each in mesh.present(self._channel.members) if mesh.status[each].round < self.number]
        return (late or [mesh.place.id]) if self.is_running else []

    def start(self, header: Header) -> None:
        self.is_running = True
        self._mesh.update(round=self.number + 1)
        self._headers.put(header)

    def take_admission(self) -> bool:
        """For a replacement: returns whether the others have admitted it, and continues from their round if so."""
        for message in self._mesh.inbox.get("admission", {}).values():
            name, number, count, members = json.loads(message.payload)
            if name != self._name:
                raise SyncError("this replacement cannot join: its model, frozen weights or buffers differ")
            self._channel.count, self._channel.members = int(count), [*map(int, members)]
            self._mesh.update(round=int(number))
            return True
        return False

    def close(self) -> None:
        self._headers.put(None)
        self._thread.join(30)

    def _work(self, streams: Streams) -> None:
        try:
            streams.separate_thread()
            while (header := self._headers.get()) is not None:
                outcome = self._run(header)
                with self._mesh.changed:
                    self.outcome, self.is_running = outcome, False
                    self._mesh.changed.notify_all()
        except Exception as error:
            self._mesh.fail(error)

    def _run(self, own: Header) -> Outcome:
        place, total = self._mesh.place, len(self._weights.pieces)
        headers = self._exchange_headers(own)
        originals = [header for sender, header in headers.items() if sender < place.world]
        if not originals:
            raise SyncError("none of the providers that started the training is left")
        is_paused = all(each.paused for each in originals)
        is_flush = is_paused and not any(each.repeats for each in originals)
        asked_at, learning_rates = min(each.asked_at for each in originals), originals[0].learning_rates
        if not any(each.dirty for each in originals):
            self._weights.cancel()
            return Outcome(is_flush, asked_at, learning_rates, [], {})
        senders = [sender for sender, header in headers.items() if header.pieces >= total]
        rejected = dict(self._exchange_updates(senders, codec.DENSE if is_paused else codec.SPARSE))
        if rejected.keys() >= set(senders):
            raise SyncError("training diverged: the weights of all providers are NaN. Lower the learning rate")
        if is_flush:
            digests = self._channel.gather(digest(self._weights.shared))
            if len({each for sender, each in digests.items() if sender in senders}) > 1:
                raise SyncError("the providers have computed different weights from the same updates")
        for receiver in sorted(headers.keys() - senders):
            self._transfer(min(headers), receiver, headers[receiver].pieces)
        candidates = set.intersection(*(set(each.candidates) for each in headers.values()))
        if candidates:
            self._admit(min(candidates))
        return Outcome(is_flush, asked_at, learning_rates, senders, rejected)

    def _exchange_headers(self, own: Header) -> dict[int, Header]:
        mesh, channel = self._mesh, self._channel
        new = [each for each in mesh.present(mesh.status) if mesh.status[each].ready and each not in channel.members]
        own.candidates, own.pieces = [each for each in new if each == mesh.place.siblings(each)[0]], self._pieces
        headers = {}
        for sender, part in channel.gather(json.dumps(asdict(own)).encode()).items():
            try:
                headers[sender] = Header(**json.loads(part))
            except (ValueError, TypeError, OverflowError):
                mesh.lose(sender, "it sent invalid data")
        mesh.check()
        return headers

    def _exchange_updates(self, senders: list[int], keep: int) -> Iterator[tuple[int, str]]:
        weights, channel, own = self._weights, self._channel, self._mesh.place.id
        keys: list[str] = []
        for index in range(len(weights.pieces)):
            while len(keys) < min(index + _WINDOW, len(weights.pieces)):
                keys.append(
                    channel.post(weights.encode(len(keys), keep, len(senders)) if own in senders else bytearray())
                )
            parts = channel.collect(keys[index])
            if index < self._pieces:
                updates = {sender: part for sender, part in parts.items() if sender in senders}
                yield from weights.merge(index, keep, len(senders), updates, own).items()

    def _transfer(self, donor: int, receiver: int, first: int) -> None:
        mesh, shared = self._mesh, self._weights.shared
        for index in range(first, min(len(shared), first + math.ceil(len(shared) / _TRANSFER_ROUNDS))):
            key = f"weights/{self.number}/{index}"
            if mesh.place.id == donor:
                mesh.send(key, Message(BULK, [receiver], codec.to_bytes(shared[index])), donor)
            elif mesh.place.id == receiver:
                parts = Channel(mesh, key, BULK, [donor], mesh.block, window=0).collect(key)
                if donor not in parts:
                    return
                shared[index].copy_(codec.from_bytes(parts[donor], shared[index].dtype))
                self._pieces += 1

    def _admit(self, replacement: int) -> None:
        channel = self._channel
        channel.members = [*channel.members, replacement]
        payload = json.dumps([self._name, self.number, channel.count, channel.members]).encode()
        self._mesh.send("admission", Message(BULK, [replacement], bytearray(payload)), self._mesh.place.id)
