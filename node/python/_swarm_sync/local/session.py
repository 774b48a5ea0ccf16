"""The life of the default process group, from `init_process_group` to its end."""

from __future__ import annotations

import os
import sys
import time
from contextlib import suppress

from ..notices import SyncError, say, say_once, tell_node
from ..place import Place
from . import rescue
from .channel import Channel
from .connection import spawn
from .dialing import CONTROL
from .mesh import Mesh, Message
from .summary import Summary
from .training import Training
from .waiting import wait

_MAX_RECORDED_BYTES = 1 << 24
_MAX_RECORDED_MESSAGES = 4096
_LEAVE_TIMEOUT_S = 30
_CHECKPOINT_S = 300


class Session:
    def __init__(self, place: Place, timeout_s: float) -> None:
        self.pid = os.getpid()
        self.is_exiting_with_error = False
        self.mesh = mesh = Mesh(place, timeout_s)
        self.summary = Summary(mesh)
        self.training = Training(mesh, self.summary)
        # The collectives before the first step, such as a broadcast seed. A replacement replays them.
        self._recorded: list[tuple[str, int, bytearray]] = []
        self._recorded_bytes = 0
        self._checkpoint_at = 0.0
        self._reported: set[int] = set()
        self._welcomed: set[int] = set()
        expected = set(place.siblings(place.id) if place.replacement else range(place.world))
        wait(mesh, lambda: expected - mesh.status.keys())
        if place.replacement:
            wait(mesh, lambda: [] if "recorded" in mesh.inbox else [place.id])
        self._watcher = spawn(self._watch)

    def exchange(self, channel: Channel, payload: bytearray) -> dict[int, bytearray]:
        """The parts of a collective, by rank. A replacement is at another step than the others, so it has only its own."""
        mesh = self.mesh
        if mesh.place.replacement:
            with mesh.changed:
                recorded = mesh.inbox.pop(channel.next_key(), {})
            return {rank: each.payload for rank, each in sorted(recorded.items())} or {mesh.place.rank: payload}
        key = channel.post(payload)
        parts = channel.collect(key)
        for rank in set(channel.members) - parts.keys():
            if not mesh.lost[rank] or self.training.position == 0:
                raise SyncError(f"rank {rank} has ended, but this rank still waits for it")
        if self.training.position == 0:
            self._recorded_bytes += sum(map(len, parts.values()))
            if self._recorded_bytes < _MAX_RECORDED_BYTES and len(self._recorded) < _MAX_RECORDED_MESSAGES:
                self._recorded += [(key, rank, part) for rank, part in parts.items()]
        return parts

    def checkpoint(self) -> None:
        """Without rank 0, a job that is stopped would otherwise return no weights."""
        if self.mesh.place.id != 0 and self.summary.is_speaker and time.monotonic() > self._checkpoint_at:
            names = rescue.write(self.training.models, self.training.changed_frozen(), "swarm-checkpoint")
            say_once(f"without rank 0, Swarm saves this provider's weights as {names} every {_CHECKPOINT_S} s")
            self._checkpoint_at = time.monotonic() + _CHECKPOINT_S

    def end(self, has_failed: bool, timeout_s: float) -> None:
        mesh, training = self.mesh, self.training
        try:
            if not has_failed:
                has_failed = True
                training.finish(timeout_s)
                if training.is_started and self.summary.is_speaker:
                    self.summary.conclude()
                    if mesh.place.id != 0:
                        rescue.save(training.models, training.changed_frozen())
                has_failed = False
        finally:
            # An error of the mesh is no failure of the script: the others decide whether they can go on.
            mesh.update(failed=has_failed and mesh.error is None, leaving=not has_failed)
            if not has_failed:
                self._linger()
            mesh.close()
            training.close()
            self._watcher.join(_LEAVE_TIMEOUT_S)

    def _linger(self) -> None:
        """Closing a connection can discard what the other end has not read yet."""
        mesh = self.mesh
        have_left = lambda: mesh.error or all(each.leaving for each in mesh.originals().values())
        with mesh.changed:
            mesh.changed.wait_for(have_left, mesh.timeout_s if self.training.is_started else _LEAVE_TIMEOUT_S)

    def _watch(self) -> None:
        """Reacts to changes of membership, whatever the script is doing."""
        with suppress(Exception):
            while True:
                self.mesh.block(lambda: not (self._is_over() or self._newcomers() or self._agreed_losses()))
                if self._is_over():
                    say("the others have finished training, so this replacement stops")
                    sys.stdout.flush()
                    os._exit(0)
                with self.mesh.changed:
                    newcomers, losses = self._newcomers(), self._agreed_losses()
                for each in newcomers:
                    self._welcome(each)
                if losses:
                    self._report(losses)

    def _is_over(self) -> bool:
        place = self.mesh.place
        return place.replacement > 0 and any(
            each.leaving for at, each in list(self.mesh.status.items()) if at < place.world
        )

    def _newcomers(self) -> set[int]:
        place = self.mesh.place
        return {each for each in self.mesh.peers if each >= place.world > place.id} - self._welcomed

    def _agreed_losses(self) -> set[int]:
        mesh = self.mesh
        lost = {each for each, reason in mesh.lost.items() if reason and each == mesh.place.siblings(each)[0]}
        is_open = mesh.place.replacement or mesh.disagreeing([*range(mesh.place.world), *lost], CONTROL)
        return set() if is_open else lost - self._reported

    def _welcome(self, replacement: int) -> None:
        self._welcomed.add(replacement)
        for key, rank, part in [*self._recorded, ("recorded", self.mesh.place.id, bytearray())]:
            self.mesh.send(key, Message(CONTROL, [replacement], part), rank)

    def _report(self, losses: set[int]) -> None:
        mesh, place = self.mesh, self.mesh.place
        self._reported |= losses
        left = (
            sum(each < place.world or mesh.status[each].ready for each in mesh.present(mesh.status)) // place.per_node
        )
        for each in sorted(losses):
            self.summary.say(f"lost {place.name(each)}: {mesh.lost[each]}. Providers left: {left}")
            if place.is_leader and mesh.min_nodes:
                tell_node("lost", rank=place.node_of(each), replacement=each // place.world, left=left)
        if left < mesh.min_nodes:
            mesh.fail(SyncError(f"fewer providers are left than --min-nodes {mesh.min_nodes}"))
