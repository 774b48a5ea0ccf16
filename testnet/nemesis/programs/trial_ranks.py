"""Programs for two ranks. The arguments name the function, and the file to which each rank appends."""

import os
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

from trial_steps import COUNT, drop_unsaved, is_released, load, open_rows, pace, report, save

RANK = int(os.environ["NODE_RANK"])
ROWS = Path(sys.argv[2].replace("RANK", str(RANK)))
DONE = ROWS.with_name("done.txt")


def connect() -> socket.socket:
    address = (os.environ["MASTER_ADDR"], int(os.environ["MASTER_PORT"]))
    if RANK == 0:
        return socket.create_server(("", address[1])).accept()[0]
    for _ in range(600):
        with suppress(OSError):
            return socket.create_connection(address)
        time.sleep(0.3)
    sys.exit("rank 0 does not answer")


def largest(number: int) -> int:
    with suppress(OSError, ValueError):
        peer.sendall(b"%d\n" % number)
        return max(number, int(answers.readline()))
    # A program that exits by itself is not restarted, so wait as NCCL would.
    time.sleep(300)
    sys.exit("the other rank is gone")


def is_any_released() -> bool:
    return bool(largest(is_released()))


def lockstep() -> None:
    """Rank 0 saves the progress after a barrier."""
    start = largest(load(DONE) if RANK == 0 else 0)
    open_rows(ROWS, start).close()
    if RANK == 0:
        report("from", start)
    hurries = False
    for step in range(start, COUNT // 2):
        hurries = hurries or pace(step == COUNT // 2 - 1, is_any_released)
        with ROWS.open("a") as rows:
            rows.write(f'{{"id": {2 * step + RANK}}}\n')
        if not hurries:
            largest(0)
            if RANK == 0:
                save(DONE, step + 1)
                report("done", step + 1)


def markers() -> None:
    """Each rank marks its own steps under the same names, and rank 1 is half as fast."""
    os.makedirs("done", exist_ok=True)
    missing = [step for step in range(COUNT // 2) if not os.path.exists(f"done/{step}")]
    drop_unsaved(ROWS, 2 * missing[0] + RANK)
    if RANK == 0:
        report("from", missing[0])
    hurries = False
    with ROWS.open("ab", buffering=0) as rows:
        for step in missing:
            for _ in range(1 + RANK):
                hurries = hurries or pace(step == missing[-1], is_any_released)
            rows.write(b"%d\n" % (2 * step + RANK))
            Path(f"done/{step}").touch()
            if not hurries and RANK == 0:
                report("done", step + 1)


peer = connect()
peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
answers = peer.makefile("rb")
globals()[sys.argv[1]]()
largest(0)
