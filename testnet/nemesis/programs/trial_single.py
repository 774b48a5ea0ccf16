"""Programs for one provider. The argument names the function."""

import json
import os
import sqlite3
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from trial_steps import COUNT, STEP_S, is_released, load, missing_parts, open_rows, pace, report, save, steps

DONE = Path("done.txt")
STATE = Path("state/done.txt")


def open_csv(folder: str = ".") -> None:
    start = load(DONE)
    with open_rows(Path(folder, "results.csv"), start) as rows:
        for number in steps(start):
            rows.write(b"%d\n" % number)
            save(DONE, number + 1)


def swarm_output() -> None:
    open_csv(os.environ["SWARM_OUTPUT"])


def large_jsonl() -> None:
    start = load(DONE)
    open_rows(Path("rows.jsonl"), start).close()
    for number in steps(start):
        with open("rows.jsonl", "a") as rows:
            rows.write(json.dumps({"id": number, "text": "x" * (17 * 2**20 if number == 0 else 100)}) + "\n")
        save(DONE, number + 1)


def out_and_state() -> None:
    os.makedirs("out", exist_ok=True)
    for number in steps(load(STATE)):
        write_slowly(number)
        save(STATE, number + 1)


def write_slowly(number: int) -> None:
    with open(f"out/{number}.txt", "wb", buffering=0) as part:
        part.write(b'{"id": ')
        # Uneven times keep several writers from closing their files together.
        time.sleep(0 if is_released() else STEP_S * (1 + number % 3))
        part.write(b"%d}\n" % number)


def four_writers() -> None:
    """Trusts any file that exists, so it is wrong after `kill -9` on a shared disk. Swarm has to do better."""

    def write(number: int) -> None:
        if number == COUNT - 1:
            pace(is_last=True)
        write_slowly(number)
        if not is_released():
            report("done", number + 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(write, missing_parts()))


def consumed_inputs() -> None:
    results = Path("results.csv")
    rows = results.read_text().split("\n")[:-1] if results.exists() else []
    # Only the last row can have been written without its input being deleted.
    if rows:
        Path("inbox", rows[-1]).unlink(missing_ok=True)
    open_rows(results, len(rows)).close()
    inputs = sorted(Path("inbox").iterdir(), key=lambda path: int(path.name))
    for _, path in zip(steps(COUNT - len(inputs)), inputs):
        with results.open("a") as file:
            file.write(path.read_text())
        path.unlink()


def restless() -> None:
    """Its steps take milliseconds, so only a pause shows both directories at one moment."""
    start = load(STATE)
    with open_rows(Path("out/results.csv"), start) as rows:
        for number in steps(start, report_every=100):
            rows.write(b"%d\n" % number)
            if not is_released():
                save(STATE, number + 1)


def sqlite() -> None:
    start = load(DONE)
    database = sqlite3.connect("results.db", isolation_level=None)
    database.executescript("PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF; PRAGMA wal_autocheckpoint=5")
    database.execute("CREATE TABLE IF NOT EXISTS results (id INTEGER)")
    database.execute("DELETE FROM results WHERE id >= ?", (start,))
    for number in steps(start):
        database.execute("INSERT INTO results VALUES (?)", (number,))
        save(DONE, number + 1)
    database.close()


globals()[sys.argv[1]]()
