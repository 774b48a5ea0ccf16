"""What the user learns about the training. The lowest remaining rank speaks for all."""

from __future__ import annotations

import statistics
from collections import Counter
from collections.abc import Mapping, Sequence

from ..notices import note, say, usage
from .mesh import Mesh

_ROUNDS_BEFORE_REPORT = 4


class Summary:
    def __init__(self, mesh: Mesh) -> None:
        self._mesh = mesh
        # How many rounds took each number of steps.
        self._rounds: Counter[int] = Counter()
        self._stalls = 0
        self._updates: Counter[int] = Counter()
        self._dropped: Counter[int] = Counter()
        self._approximated: list[str] = []

    @property
    def is_speaker(self) -> bool:
        mesh = self._mesh
        return all(mesh.lost.get(each) for each in range(mesh.place.id)) and not mesh.place.replacement

    def say(self, text: str) -> None:
        if self.is_speaker:
            say(text)

    def started(self, parameters: int) -> None:
        self.say(f"--sync local: each provider takes local steps, and exchanges updates of {parameters:,} parameters")

    def count_round(self, steps: int) -> None:
        self._rounds[steps] += 1
        if sum(self._rounds.values()) == _ROUNDS_BEFORE_REPORT:
            self.say(f"--sync local: a round takes {statistics.median_high(self._rounds.elements())} steps")

    def count_stall(self, steps: int) -> None:
        self._stalls += 1
        if self._stalls == _ROUNDS_BEFORE_REPORT:
            say(
                f"a round takes longer than {steps} steps, so training waits for it, because later updates would cost "
                "quality. Make steps longer with gradient accumulation, or train fewer parameters"
            )

    def count_updates(self, senders: Sequence[int], rejected: Mapping[int, str]) -> None:
        place = self._mesh.place
        for sender in senders:
            if sender >= place.world and sender not in self._updates:
                self.say(f"{place.name(sender)} has joined the training")
        for sender in rejected.keys() - self._dropped:
            self.say(f"dropped an update from {place.name(sender)}: {rejected[sender]}")
        self._updates.update(senders)
        self._dropped.update(rejected.keys())

    def approximated(self, text: str) -> None:
        if text not in self._approximated:
            self._approximated.append(text)
            self.say(f"approximated: {text}")

    def conclude(self) -> None:
        mesh, place = self._mesh, self._mesh.place
        rounds = list(self._rounds.elements())
        pace = f" of {statistics.median_high(rounds)} steps" if rounds else ""
        say(f"--sync local: {len(rounds)} rounds{pace}; {place.name(place.id)} sent {usage.sent_bytes / 1e6:.1f} MB")
        own = mesh.status[place.id].position
        most = max(mesh.status[each].position for each in range(place.world))
        if most > own:
            note(
                f"rank {place.id} ended after {own} batches and another after {most}, so what it saved may lack their last steps. Put the loop under model.join()"
            )
        lost = [each for each in range(place.world) if mesh.lost.get(each)]
        if lost:
            share = lambda batches: f"{batches / (own * place.world):.0%}"
            unseen = sum(max(0, own - mesh.status[each].position) for each in lost)
            note(f"lost {', '.join(map(place.name, lost))}, so about {share(unseen)} of the data was not seen")
            if added := sum(status.position for each, status in list(mesh.status.items()) if each >= place.world):
                note(f"replacements trained on a further {share(added)}, from the start of the lost ranks' data")
        for sender, count in self._dropped.items():
            note(f"dropped {count} of {self._updates[sender]} updates from {place.name(sender)}")
        for text in self._approximated:
            note(f"approximated: {text}")
