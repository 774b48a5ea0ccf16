"""Runs the program of a map for one piece at a time.

A program that loops over `swarm.pieces()` stays for the next piece. Its piece is over when it asks for the next one, or exits.
If it still has a result file open then, its loop is ended: only a file that its program has closed is known to be whole.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import threading
from dataclasses import dataclass, field
from typing import Any

from _swarm_map_files import Workspace
from _swarm_map_program import Program

# How long a program may take to close its files and exit after its loop.
CLOSING_S = 300
# The same when this worker is no longer needed, and all its results are stored.
ENDING_S = 15
DIFFERS = 125
UNFINISHED = (
    "idle background processes were stopped: end the command with `wait` for those that have work, and `kill` the others"
)
ONLY_PRINTED = (
    "the program printed text, but a piece has no result: with swarm.pieces(), print() goes to "
    "`swarm job logs`, and the result is the value passed to piece.done()"
)


@dataclass
class Turn:
    """A piece while the program has it."""

    piece: dict[str, Any]
    folder: str
    is_handed: bool = False
    # What the program has reported with `done()` or `failed()`.
    status: int | None = None
    reason: str = ""
    has_moved_on: bool = False
    warnings: list[str] = field(default_factory=list)


class Runner:
    def __init__(self, work: str, workspace: Workspace, env: dict[str, str], address: str) -> None:
        """`address` is where programs ask for pieces."""
        self._work, self._workspace, self._env, self._address = work, workspace, env, address
        self._changed = threading.Condition()
        self._program: Program | None = None
        self._turn: Turn | None = None
        self._starts = 0
        self._command: list[str] = []
        self._is_loop_over = False
        # The files of Python's `logging`, which writes whole records.
        self._logs: list[str] = []
        self._has_late_result = False
        self._has_results = False

    @property
    def is_spent(self) -> bool:
        return self._workspace.has_lasting_changes

    def run(self, piece: dict[str, Any], folder: str) -> dict[str, Any]:
        """Does a piece, and leaves its output and its files in `folder`."""
        turn = Turn(piece, folder)
        try:
            self._place_inputs(turn)
            status, log = self._execute(turn)
            try:
                collected = self._workspace.collect(folder, self._logs, turn.warnings)
            except OSError as error:
                status, log = status or 1, f"{log}the files of this piece cannot be collected: {error}\n"
                collected = {"files": []}
        finally:
            self._workspace.remove_inputs()
            with self._changed:
                self._turn = None
                self._changed.notify_all()
        out = os.path.join(folder, "out")
        size = os.path.getsize(out) if os.path.exists(out) else 0
        self._has_results = self._has_results or size > 0 or bool(collected["files"])
        warnings = turn.warnings[:3]
        result = {"exit": status, "bytes": size, **collected, "log": log if status else "", "warnings": warnings}
        result["setup"] = status == 0 and self._workspace.note_success()
        if status != 0:
            self._workspace.note_failure()
        # A loop that is still running may hold back results, which only `end` would show.
        return {**result, "loops": self._program is not None and self._program.loops}

    def interrupt(self) -> None:
        """Nobody needs the piece any more. A program that has loaded its model for all pieces goes on."""
        program = self._program
        if program is not None and not program.loops:
            program.kill()

    def end(self) -> dict[str, Any]:
        """Ends the program's loop for good, and reports what it does then, since that belongs to no piece."""
        with self._changed:
            # It may still be at a piece that another worker has done.
            if self._program is not None and self._program.loops:
                self._changed.wait_for(lambda: self._turn is None, ENDING_S)
            program, logs = self._program, self._logs
            if program is None or not program.loops or self._turn is not None:
                return {"late": self._has_late_result}
        warnings = []
        if not self._end_loop(program, ENDING_S):
            warnings.append(
                f"the program was killed {ENDING_S} s after its loop over swarm.pieces(): "
                "output from after the loop belongs to no piece and is not returned"
            )
        files = [file.name for file in self._workspace.results() if file.path not in logs and not file.is_hidden_in_home]
        log = program.take_log()
        if program.has_printed and not self._has_results:
            warnings.append(ONLY_PRINTED)
        after = {"files": files[:10], "exit": program.status, "log": log, "warnings": warnings}
        return {"late": self._has_late_result, **after}

    def _place_inputs(self, turn: Turn) -> None:
        for at, name in enumerate(turn.piece["files"]):
            source = os.path.join(turn.folder, f"in-{at}")
            self._workspace.place(source, name, "executable" in turn.piece, turn.piece.get("mtimeNs"))
        if "as" in turn.piece:
            copy = shutil.copyfile(os.path.join(turn.folder, "in"), os.path.join(turn.folder, "as"))
            self._workspace.place(copy, turn.piece["as"])

    def _execute(self, turn: Turn) -> tuple[int, str]:
        """Returns the exit code and the log."""
        with self._changed:
            if self._program is not None and self._program.status is not None:
                self._close(self._program)
            self._turn = turn
            try:
                program = self._program = self._program or self._start(turn)
            except OSError as error:
                status = 127 if isinstance(error, FileNotFoundError) else 126
                return status, f"{turn.piece['command'][0]} cannot be started: {error.strerror}\n"
            self._changed.notify_all()
            self._changed.wait_for(lambda: turn.has_moved_on or program.status is not None)
        problem = self._close_files(program, turn) if program.status is None else ""
        exited = program.status
        # The helper processes of a model are no background work.
        if exited == 0 and not program.loops and not program.await_background():
            if "SWARM_ONLY_REPORTS" in self._env:
                turn.warnings.append(UNFINISHED)
            else:
                exited, problem = DIFFERS, f"{UNFINISHED}\n"
        if exited is not None or problem:
            self._close(program)
        log = program.take_log() + turn.reason
        if program.write_error is not None:
            problem = f"the output of this piece cannot be saved: {program.write_error}\n"
        elif program.loops and turn.status is None and exited == 0:
            problem = "the program exited without calling done() for this piece\n"
        if program.has_printed and turn.status == 0 and not os.path.getsize(os.path.join(turn.folder, "out")):
            turn.warnings.append(ONLY_PRINTED)
        program.has_printed = False
        return exited or turn.status or int(bool(problem)), log + problem

    def _start(self, turn: Turn) -> Program:
        piece = turn.piece
        self._starts += 1
        self._command = piece["command"]
        self._is_loop_over = False
        env = {**self._env, "SWARM_PIECES": f"{self._address}?start={self._starts}", "SWARM_PIECE": str(piece["number"])}
        source = os.path.join(self._work, piece["stdin"]) if "stdin" in piece else os.path.join(turn.folder, "in")
        with open(source, "rb") as stdin:
            # In an image, the worker has started without the ENTRYPOINT, which is for the pieces.
            command = [*json.loads(env.pop("SWARM_ENTRYPOINT", "[]")), *piece["command"]]
            return Program(command, env, stdin, os.path.join(turn.folder, "out"), self._notify)

    def _notify(self) -> None:
        with self._changed:
            self._changed.notify_all()

    def _close_files(self, program: Program, turn: Turn) -> str:
        """Lets a program that keeps results open run to its end. Returns what went wrong, if anything."""
        open_files = {self._workspace.resolve(path): only for path, only in program.open_files().items()}
        self._logs = [path for path in self._logs if path in open_files]
        names = self._workspace.unfinished({path: only for path, only in open_files.items() if path not in self._logs})
        if not names:
            return ""
        turn.warnings.append(
            "the program keeps a file open between pieces, so it is restarted for each piece: "
            "to start it only once, open and close its files inside the loop"
        )
        if self._end_loop(program, CLOSING_S):
            return ""
        return f"{names[0]} may be incomplete: the program did not exit within {CLOSING_S} s after its loop\n"

    def _end_loop(self, program: Program, seconds: float) -> bool:
        with self._changed:
            self._is_loop_over = True
            self._changed.notify_all()
            return self._changed.wait_for(lambda: program.status is not None, seconds)

    def _close(self, program: Program) -> None:
        program.close()
        with self._changed:
            self._program, self._logs = None, []
            self._workspace.release_setup()
            self._changed.notify_all()

    # What `swarm.pieces()` asks for

    def next(self, start: int, logs: list[str], stdout: int | None = None) -> dict[str, Any] | None:
        """The next piece for the nth start of the program. None ends its loop."""
        with self._changed:
            program = self._program
            if program is None or start != self._starts:
                return None
            if not program.loops:
                program.begin_loop()
                # Collecting the piece's files reports the same error.
                with contextlib.suppress(OSError):
                    self._workspace.keep_setup()
            turn = self._turn
            if turn is not None and turn.status is not None:
                turn.has_moved_on, self._logs = True, list(map(self._workspace.resolve, logs))
                self._changed.notify_all()
            while self._program is program and not self._is_loop_over:
                turn = self._turn
                if turn is not None and not turn.is_handed:
                    turn.is_handed = True
                    piece = turn.piece
                    if piece["command"] != self._command:
                        turn.warnings.append(
                            "a program that loops over swarm.pieces() starts once, so {} stays its first piece: "
                            "use piece.path or piece.word in the loop, and remove {}"
                        )
                    if stdout != program.stdout_inode and {"|", ">"} & set("".join(self._command)):
                        turn.warnings.append(
                            "the result of piece.done() does not pass through the | or > of the command: "
                            "put that after `swarm map`, outside the quotes"
                        )
                    return {
                        **{key: piece[key] for key in ("piece", "number", "word")},
                        "path": os.path.join(self._work, piece["files"][0]) if piece["files"] else None,
                        "source": None if piece["word"] else os.path.join(turn.folder, "in"),
                        "csv": "csv" in piece,
                    }
                self._changed.wait()
            return None

    def done(self, name: str, status: int, data: bytes) -> None:
        with self._changed:
            turn = self._turn
            # The first answer counts. The loop sends an empty one, since it does not see that a forked process has answered.
            if turn is None or turn.piece["piece"] != name or turn.status is not None:
                self._has_late_result = self._has_late_result or bool(data or status)
                return
            if status == 0:
                with open(os.path.join(turn.folder, "out"), "wb") as file:
                    file.write(data)
            else:
                turn.reason = data.decode(errors="replace")
            turn.status = status

    def note_late_result(self) -> None:
        self._has_late_result = True
