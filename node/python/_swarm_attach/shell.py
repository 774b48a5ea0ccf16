"""Serves one `swarm job exec`: runs a program, and passes its input, output and exit code over standard input and output.

Both directions carry frames: a letter, the length in four bytes, and the content. `node/files/transfer/shell-frames.ts` explains the
letters. If the other side is gone, the program's session ends.
"""

import json
import os
import select
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(1, os.path.dirname(sys.path[0]))

import session

from _swarm_root import placed

HEAD = struct.Struct(">cI")
BYTES = 65536
# With more output waiting than this, the program has to wait. So little old output comes after Ctrl+C.
MAX_OUTPUT = 65536
# With more input waiting than this, the other side has to wait. Its signals come in the same order, so this is more.
MAX_INPUT = 1 << 20
# A program in the background can keep the output open. After this silence the end is reported all the same.
SILENCE_MS = 200
# Reading is also worth a try at the end of a pipe or terminal, for which `poll` has other flags.
TO_READ = ~select.POLLOUT


class Shell:
    def __init__(self):
        self.received = bytearray()
        self.typed = bytearray()
        self.sending = bytearray()
        self.is_typing_over = False
        self.program = None
        self.exit_code = None

    def run(self):
        """Passes bytes on until the program has ended and its output is sent, or until the other side is gone."""
        os.set_blocking(0, False)
        os.set_blocking(1, False)
        try:
            while self.exit_code is None or self.outputs():
                ready = self.wait()
                if ready.get(0) and not self.receive():
                    return
                if self.program is not None:
                    self.serve(ready)
                if ready.get(1):
                    self.send()
            self.frame(b"x", json.dumps(self.exit_code).encode())
            os.set_blocking(1, True)
            while self.sending:
                self.send()
        except (BrokenPipeError, ConnectionResetError):
            pass
        finally:
            if self.program is not None:
                self.program.hang_up()

    def outputs(self):
        named = ((self.program.output, b"o"), (self.program.errors, b"e"))
        return [(descriptor, letter) for descriptor, letter in named if descriptor is not None]

    def wait(self):
        """Waits until something can be done. Returns the flags of `poll` by descriptor."""
        # That the other side is gone has to be noticed in any case.
        wanted = {0: select.POLLIN if len(self.typed) < MAX_INPUT else select.POLLRDHUP}
        if self.sending:
            wanted[1] = select.POLLOUT
        if self.program is not None:
            if self.exit_code is None:
                wanted[self.program.end] = select.POLLIN
            if len(self.sending) < MAX_OUTPUT:
                wanted.update({descriptor: select.POLLIN for descriptor, _ in self.outputs()})
            if self.typed and self.program.input is not None:
                wanted[self.program.input] = wanted.get(self.program.input, 0) | select.POLLOUT
        poll = select.poll()
        for descriptor, flags in wanted.items():
            poll.register(descriptor, flags)
        is_ending = self.exit_code is not None and not self.sending
        ready = dict(poll.poll(SILENCE_MS if is_ending else None))
        if is_ending and not ready:
            self.program.output = self.program.errors = None
        return ready

    def receive(self):
        """Takes what the other side has sent. False if it is gone."""
        part = os.read(0, BYTES)
        self.received += part
        while len(self.received) >= HEAD.size:
            letter, length = HEAD.unpack_from(self.received)
            end = HEAD.size + length
            if len(self.received) < end:
                break
            content = bytes(self.received[HEAD.size : end])
            del self.received[:end]
            self.take(letter, content)
        return part != b""

    def take(self, letter, content):
        if letter == b"s" and self.program is None:
            wanted = json.loads(content)
            self.program = session.start(own_paths(wanted["argv"]), wanted["variables"], wanted.get("size"))
        elif letter == b"i":
            self.typed += content
        elif letter == b"z":
            self.is_typing_over = True
        elif letter == b"w" and self.program is not None and self.program.terminal is not None:
            self.program.resize(*json.loads(content))
        elif letter == b"k" and self.program is not None:
            self.program.signal(json.loads(content))

    def serve(self, ready):
        """Passes bytes between the program and the buffers."""
        if self.exit_code is None and ready.get(self.program.end):
            self.exit_code = self.program.exit_code()
        for descriptor, letter in self.outputs():
            if ready.get(descriptor, 0) & TO_READ:
                self.read(descriptor, letter)
        if self.program.input is None:
            self.typed.clear()
        elif ready.get(self.program.input) and self.typed:
            self.write()
        # Whoever types at a terminal ends the input with Ctrl+D.
        if self.is_typing_over and not self.typed and self.program.terminal is None and self.program.input is not None:
            self.program.close_input()

    def read(self, descriptor, letter):
        try:
            part = os.read(descriptor, BYTES)
        except BlockingIOError:
            return
        except OSError:
            # No program has the terminal open any more.
            part = b""
        if part:
            self.frame(letter, part)
        elif letter == b"o":
            self.program.output = None
        else:
            self.program.errors = None

    def write(self):
        try:
            del self.typed[: os.write(self.program.input, self.typed)]
        except BlockingIOError:
            pass
        except OSError:
            # The program no longer reads.
            self.typed.clear()

    def frame(self, letter, content):
        self.sending += HEAD.pack(letter, len(content)) + content

    def send(self):
        try:
            del self.sending[: os.write(1, self.sending)]
        except BlockingIOError:
            pass


def own_paths(argv):
    """The requester starts Swarm's programs for copying, syncing and debugging without knowing this sandbox's root."""
    return list(map(placed, argv)) if any(word.startswith("/swarm/_swarm_") for word in argv) else argv


def main():
    Shell().run()


if __name__ == "__main__":
    main()
