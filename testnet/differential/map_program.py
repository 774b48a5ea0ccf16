"""The program of the differential test of maps. What it does with a piece depends on that piece and on `plan.json` alone.

`main.py once [ARGUMENT…]` does one piece, and `main.py loop` asks Swarm for pieces.
"""

from __future__ import annotations

import contextlib
import csv
import gzip
import json
import logging
import os
import random
import sys
from typing import IO, Any, Callable

with open("plan.json") as plan_file:
    PLAN = json.load(plan_file)
NAMES = ["out.txt", "a b.txt", "it's", "sub/deep/x", "é\n.bin", "-n", "sent.txt"]
OPENERS: dict[str, Callable[[], Any]] = {
    "": contextlib.nullcontext,
    "append": lambda: open("kept", "a"),
    "write": lambda: open("kept", "w"),
    "gzip": lambda: gzip.open("kept.gz", "wt"),
}


def work(name: str, data: bytes, lines: list[str], kept: IO[str] | None, noise: list[IO[str]]) -> bytes:
    rng = random.Random(repr((PLAN["seed"], name, data)))
    for _ in range(rng.randrange(3)):
        noise[rng.randrange(1000) % len(noise)].write("progress" * rng.choice([1, 1, 20_000]) + rng.choice(["", "\n"]))
    for file in rng.sample(NAMES, rng.randrange(3)):
        path = os.path.join(os.environ["SWARM_OUTPUT"], f"saved-{file}") if rng.random() < 0.3 else file
        os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
        with open(path, rng.choice(["wb", "ab"])) as written:
            written.write(rng.randbytes(rng.choice([0, 5, 300_000])))
    if kept is not None:
        kept.write(f"{name!r} {len(data)}\n")
    logging.warning("%r %d", name, len(data))
    if rng.random() < PLAN["failures"]:
        raise ValueError("this piece is bad")
    said = json.dumps([name, data.hex(), lines]).encode()
    return rng.choice([said, said + b"\n", said + b"\n", b"", said + rng.randbytes(400_000)])


def lines_of(data: bytes) -> list[str]:
    """Python's own idea of a line, and in a table the csv module's idea of a row."""
    lines = [line.decode() for line in data.splitlines(keepends=True)]
    if PLAN["isTable"]:
        reader = csv.reader(lines)
        ends = [reader.line_num for _ in reader]
        lines = ["".join(lines[start:end]) for start, end in zip([0, *ends], ends)]
    return [line.removesuffix("\r\n").removesuffix("\n") for line in lines]


def once(kept: IO[str] | None) -> None:
    name, data = "", b""
    if len(sys.argv) == 2:
        data = sys.stdin.buffer.read()
    elif PLAN["kind"] == "words":
        name = json.dumps(sys.argv[2:])
    else:
        name = json.dumps(sys.argv[2:]) if PLAN["kind"] == "files" else ""
        with open(sys.argv[2], "rb") as file:
            data = file.read()
    sys.stdout.buffer.write(work(name, data, lines_of(data), kept, [sys.stderr]))


def loop(kept: IO[str] | None) -> None:
    import swarm

    print("loaded")
    for piece in swarm.pieces():
        name = json.dumps([piece.word]) if piece.word else ""
        data, lines = (b"", []) if PLAN["kind"] == "words" else (piece.data, piece.lines)
        piece.done(work(name, data, lines, kept, [sys.stdout, sys.stderr]))
        print("finished", flush=piece.number % 2 == 0)
    print("over")


if PLAN["logs"]:
    logging.basicConfig(filename="run.log", format="%(message)s")
with OPENERS[PLAN["kept"]]() as kept_file:
    (loop if sys.argv[1] == "loop" else once)(kept_file)
