"""Connects the stopped processes of a sandbox with one CLI, which starts this as `swarm job exec` starts a program.

Usage: relay.py FOLDER. Lines pass in both directions with the number of their stop in front; 0 is the relay itself.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import selectors
import socket
import sys
import time

# The CLI pings. Without that, a sleeping laptop would keep processes stopped beyond their wait.
SILENCE_S = 60
POLL_S = 0.2
BYTES = 65536


def send(number: int, line: bytes) -> None:
    sys.stdout.buffer.write(b"%d %s\n" % (number, line))
    sys.stdout.buffer.flush()


def main(folder: str) -> None:
    own, shared = f"{folder}/{os.getpid()}", f"{folder}/socket"
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(own)
    listener.listen()
    inode = os.stat(own).st_ino
    # The newest terminal takes over.
    os.replace(own, shared)
    selector = selectors.PollSelector()
    selector.register(listener, selectors.EVENT_READ)
    selector.register(0, selectors.EVENT_READ, 0)
    numbers = itertools.count(1)
    stops: dict[int, socket.socket] = {}
    unfinished: dict[int, bytes] = {}
    heard_at = time.monotonic()
    send(0, b'{"type": "ready"}')
    while os.stat(shared).st_ino == inode:
        if time.monotonic() - heard_at > SILENCE_S:
            return
        for key, _ in selector.select(POLL_S):
            if key.fileobj is listener:
                number = next(numbers)
                stops[number] = listener.accept()[0]
                selector.register(stops[number], selectors.EVENT_READ, number)
                continue
            number, part = key.data, b""
            with contextlib.suppress(ConnectionError):
                part = os.read(key.fd, BYTES)
            *lines, unfinished[number] = (unfinished.get(number, b"") + part).split(b"\n")
            if number == 0:
                if not part:
                    return
                heard_at = time.monotonic()
                for target, message in (line.split(b" ", 1) for line in lines):
                    with contextlib.suppress(KeyError, OSError):
                        stops[int(target)].sendall(message + b"\n")
            elif part:
                for line in filter(None, lines):
                    send(number, line)
            else:
                selector.unregister(key.fileobj)
                stops.pop(number).close()
                del unfinished[number]
                send(number, b'{"type": "resumed"}')
    send(0, b'{"type": "replaced"}')


if __name__ == "__main__":
    main(sys.argv[1])
