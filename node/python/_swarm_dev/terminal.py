"""Connects this terminal to a shell that outlives it, as dtach does: `terminal.py NUMBER`. Providers may lack tmux.

A background process holds the shell. Each packet begins with a letter: input, window size, output, or exit code.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import pty
import re
import select
import shutil
import signal
import socket
import sys
import termios
import tty

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from _swarm_dev import state

PACKET_BYTES = 16384
HISTORY_BYTES = 65536
# A terminal would answer these again, and the shell would take the answers for typing.
QUERIES = re.compile(rb"\x1b\[[?>=]?[0-9;]*(?:[cn]|\$p)|\x1b\][0-9;]+\?(?:\x07|\x1b\\)")


class Holder:
    def __init__(self, listener: socket.socket, size: bytes) -> None:
        self.listener = listener
        self.client: socket.socket | None = listener.accept()[0]
        self.history = self.unsent = self.typed = b""
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            fcntl.ioctl(0, termios.TIOCSWINSZ, size)
            for number in (signal.SIGPIPE, signal.SIGXFSZ):
                signal.signal(number, signal.SIG_DFL)
            shell = shutil.which("bash") or "/bin/sh"
            os.execv(shell, [shell])
        os.set_blocking(self.terminal, False)

    def run(self) -> int:
        """Returns the shell's exit code."""
        while True:
            self.step()
            pid, status = os.waitpid(self.pid, os.WNOHANG)
            if pid != 0:
                return os.WEXITSTATUS(status) if os.WIFEXITED(status) else 128 + os.WTERMSIG(status)

    def step(self) -> None:
        client = [] if self.client is None else [self.client.fileno()]
        reads = [self.listener.fileno(), *([] if len(self.typed) > HISTORY_BYTES else client)]
        writes = [*(client if self.unsent else []), *([self.terminal] if self.typed else [])]
        readable, writable, _ = select.select(reads if self.unsent else [*reads, self.terminal], writes, [], 0.2)
        with contextlib.suppress(OSError):
            if self.terminal in readable:
                self.read()
            if self.terminal in writable:
                self.typed = self.typed[os.write(self.terminal, self.typed) :]
        try:
            if self.client is not None and client[0] in writable:
                self.send(self.client)
            if self.client is not None and client[0] in readable:
                self.take(self.client.recv(PACKET_BYTES + 1))
        except OSError:
            self.detach()
        if self.listener.fileno() in readable:
            self.detach()
            self.client, self.unsent = self.listener.accept()[0], QUERIES.sub(b"", self.history)

    def read(self) -> None:
        output = os.read(self.terminal, PACKET_BYTES)
        self.history = (self.history + output)[-HISTORY_BYTES:]
        if self.client is not None:
            self.unsent += output

    def send(self, client: socket.socket) -> None:
        client.send(b"o" + self.unsent[:PACKET_BYTES])
        self.unsent = self.unsent[PACKET_BYTES:]

    def take(self, packet: bytes) -> None:
        if packet[:1] == b"i":
            self.typed += packet[1:]
            state.touch(state.USED)
        elif packet[:1] == b"w":
            fcntl.ioctl(self.terminal, termios.TIOCSWINSZ, packet[1:])
            # Full-screen programs redraw, even if the size is the same.
            with contextlib.suppress(OSError):
                os.killpg(os.tcgetpgrp(self.terminal), signal.SIGWINCH)
        else:
            self.detach()

    def detach(self) -> None:
        if self.client is not None:
            self.client.close()
        self.client, self.unsent = None, b""

    def finish(self, code: int) -> None:
        with contextlib.suppress(OSError):
            # A program in the background may never stop writing.
            for _ in range(32):
                self.read()
        if self.client is not None:
            self.client.settimeout(60)
            while self.unsent:
                self.send(self.client)
            self.client.send(b"x%d" % code)
            # Closing with unread input would reset the connection before the code is read.
            while self.client.recv(PACKET_BYTES + 1):
                pass


def window_size() -> bytes:
    return fcntl.ioctl(0, termios.TIOCGWINSZ, bytes(8))


def start_holder(path: str, client: socket.socket) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.remove(path)
    size = window_size()
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(path)
        listener.listen()
        client.connect(path)
        if os.fork() != 0:
            return
        try:
            client.close()
            os.setsid()
            null = os.open(os.devnull, os.O_RDWR)
            for descriptor in range(3):
                os.dup2(null, descriptor)
            holder = Holder(listener, size)
            code = holder.run()
            os.remove(path)
            holder.finish(code)
        finally:
            os._exit(0)


def main() -> int | str:
    path = state.path(state.SHELL + sys.argv[1])
    holder = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    if holder.connect_ex(path) != 0:
        start_holder(path, holder)
    tty.setraw(0, termios.TCSANOW)
    signal.signal(signal.SIGWINCH, lambda *_: holder.send(b"w" + window_size()))
    holder.send(b"w" + window_size())
    typed = b""
    while True:
        fd = holder.fileno()
        readable, writable, _ = select.select([fd] if typed else [fd, 0], [fd] if typed else [], [])
        if fd in readable:
            packet = holder.recv(PACKET_BYTES + 1)
            if packet[:1] != b"o":
                return int(packet[1:]) if packet else "the shell was killed, or another terminal has taken it over\r"
            sys.stdout.buffer.write(packet[1:])
            sys.stdout.buffer.flush()
        if writable:
            holder.send(b"i" + typed)
            typed = b""
        if 0 in readable and not (typed := os.read(0, PACKET_BYTES)):
            return 1


sys.exit(main())
