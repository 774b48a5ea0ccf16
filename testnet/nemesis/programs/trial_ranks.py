"""Two ranks append to the file that the argument names, and rank 0 saves the progress after a barrier."""

import os
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

from trial_steps import COUNT, is_released, load, open_rows, pace, report, save

RANK = int(os.environ["NODE_RANK"])
ROWS = Path(sys.argv[1].replace("RANK", str(RANK)))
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


peer = connect()
peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
answers = peer.makefile("rb")
start = largest(load(DONE) if RANK == 0 else 0)
open_rows(ROWS, start).close()
if RANK == 0:
    report("from", start)
hurries = False
for step in range(start, COUNT // 2):
    hurries = hurries or pace(step == COUNT // 2 - 1, lambda: bool(largest(is_released())))
    with ROWS.open("a") as rows:
        rows.write(f'{{"id": {2 * step + RANK}}}\n')
    if not hurries:
        largest(0)
        if RANK == 0:
            save(DONE, step + 1)
            report("done", step + 1)
largest(0)
