"""How the script's thread waits for other processes."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection

from ..notices import SyncError, usage
from .mesh import Mesh

# Given the awaited processes, returns what they need this process to do first, if anything.
Duty = Callable[[list[int]], "Callable[[], object] | None"]


def wait(
    mesh: Mesh, awaited: Callable[[], Collection[int]], duty: Duty = lambda _: None, patient: bool = False
) -> None:
    """Gives up on processes once nobody has made progress for the process group's timeout.

    With `patient`, those that have finished training may take until the job's own time limit, as for an evaluation.
    """
    began = time.monotonic()
    while True:
        with mesh.changed:
            processes = sorted(awaited())
            mesh.update(announce=False, waiting=bool(processes))
            if not processes:
                return
            mesh.check()
            task, now = duty(processes), time.monotonic()
            if task is None:
                position = mesh.status[mesh.place.id].position
                is_excused = patient and all(mesh.status[each].position >= position for each in processes)
                if now - max(began, mesh.progress_at) > mesh.timeout_s and not is_excused:
                    _give_up(mesh, processes)
                mesh.changed.wait(1)
                usage.waited_s += time.monotonic() - now
                continue
        task()


def _give_up(mesh: Mesh, processes: list[int]) -> None:
    hanging = [each for each in mesh.peers if not mesh.status[each].waiting]
    if not hanging or not mesh.min_nodes or mesh.place.replacement:
        names = ", ".join(map(mesh.place.name, hanging or processes))
        raise SyncError(f"waited {mesh.timeout_s:g} s for {names}. Pass a longer `timeout` to init_process_group")
    for process in hanging:
        mesh.lose(process, f"it made no progress for {mesh.timeout_s:g} s")
