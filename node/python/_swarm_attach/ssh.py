"""An SSH server for the job's requester, so that `ssh`, `scp`, `sftp`, `rsync` and editors get into a running job.

It listens on loopback inside of the job and prints its port. The node lets nobody but the requester connect from
outside, and whoever is inside already is the same user. So it asks for no key, and its own is never written anywhere.
It ends when nobody has been connected for a while.

In a job with a container image nothing can be imported any more once it runs, so it imports what others load when they need it.
"""

import asyncio
import concurrent.futures.thread  # noqa: F401
import encodings.idna  # noqa: F401
import grp  # noqa: F401
import os
import signal
import sys
import warnings

sys.path[:0] = [os.path.dirname(os.path.abspath(__file__)), os.path.abspath(f"{__file__}/../../../ssh")]
# cryptography warns of old kinds of keys, which asyncssh knows too.
warnings.simplefilter("ignore")

try:
    import asyncssh
except ImportError:
    sys.exit(print("missing", flush=True))

import session

LOOPBACK = "127.0.0.1"
BYTES = 65536
IDLE_S = 600
# A program in the background can keep the output open. After this silence the end is reported all the same.
SILENCE_S = 0.2
# Older clients have no AES-GCM, and some no keys of the kind ed25519. ChaCha20 and UMAC are left out: OpenSSH would choose
# them, and half as many bytes a second would get through.
CIPHERS = ["aes128-gcm@openssh.com", "aes256-gcm@openssh.com", "aes128-ctr", "aes192-ctr", "aes256-ctr"]
HASHES = [
    "hmac-sha2-256-etm@openssh.com",
    "hmac-sha2-512-etm@openssh.com",
    "hmac-sha2-256",
    "hmac-sha2-512",
    "hmac-sha1",
]
HOST_KEYS = ["ssh-ed25519", "ecdsa-sha2-nistp256"]
# Variables of the client that its programs here get.
PASSED_ON = ("LANG", "LC_", "COLORTERM")


class Server(asyncssh.SSHServer):
    """Lets everybody in who can connect, and lets them forward whatever the job itself can reach."""

    connections = 0

    def connection_made(self, connection):
        Server.connections += 1

    def connection_lost(self, error):
        Server.connections -= 1

    def begin_auth(self, username):
        return False

    def connection_requested(self, *_):
        return True

    server_requested = unix_connection_requested = unix_server_requested = connection_requested


class Files(asyncssh.SFTPServer):
    def exit(self):
        # Without an exit code, OpenSSH's `scp` takes every copy for a failure.
        if self.channel.get_subsystem() == "sftp" and not self.channel.is_closing():
            self.channel.exit(0)


async def serve(process):
    """Runs what the client asks for, or a shell, until it ends or the client is gone."""
    size = None
    variables = {name: value for name, value in process.env.items() if name.startswith(PASSED_ON)}
    if process.term_type is not None:
        size = sized(*process.term_size[:2])
        variables["TERM"] = process.term_type
    argv = [] if process.command is None else ["/bin/sh", "-c", process.command]
    program = session.start(argv, variables, size)
    outputs = [Output(program.output, process.stdout)]
    if program.errors is not None:
        outputs.append(Output(program.errors, process.stderr))
    gone = asyncio.ensure_future(process.wait_closed())
    ended = asyncio.ensure_future(ready(program.end))
    typing = asyncio.ensure_future(pass_input(process, program))
    await asyncio.wait([gone, ended], return_when=asyncio.FIRST_COMPLETED)
    await drained(outputs, gone)
    is_gone = gone.done()
    program.hang_up()
    tasks = [gone, typing, *(output.task for output in outputs)]
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    program.close()
    # If the client is gone, the program may still need a while to end, and with `nohup` it goes on.
    await ended
    code = program.exit_code()
    if is_gone:
        return
    if code < 0:
        process.exit_with_signal(signal.Signals(-code).name.removeprefix("SIG"))
    else:
        process.exit(code)


class Output:
    """Passes the output of a program to the client."""

    def __init__(self, descriptor, writer):
        self.bytes = 0
        self.is_sending = False
        self.task = asyncio.ensure_future(self.run(descriptor, writer))

    async def run(self, descriptor, writer):
        while part := await read(descriptor):
            self.bytes += len(part)
            self.is_sending = True
            writer.write(part)
            await writer.drain()
            self.is_sending = False


async def drained(outputs, gone):
    """Waits until all output is sent, the client is gone, or nothing more comes. A slow client is no silence."""
    tasks = {output.task for output in outputs}
    before = -1
    while tasks and not gone.done():
        total = sum(output.bytes for output in outputs)
        if total == before and not any(output.is_sending for output in outputs):
            return
        before = total
        _, tasks = await asyncio.wait(tasks, timeout=SILENCE_S)


async def pass_input(process, program):
    """Passes what is typed, and changes of the terminal, to the program."""
    while True:
        try:
            part = await process.stdin.read(BYTES)
        except asyncssh.TerminalSizeChanged as change:
            program.resize(*sized(change.width, change.height))
        except asyncssh.SignalReceived as received:
            program.signal(getattr(signal, f"SIG{received.signal}", signal.SIGTERM))
        except asyncssh.BreakReceived:
            program.signal(signal.SIGINT)
        else:
            if not part:
                break
            await write(program.input, part)
    # Whoever types at a terminal ends the input with Ctrl+D.
    if program.terminal is None:
        program.close_input()


def sized(columns, rows):
    return rows or 24, columns or 80


async def read(descriptor):
    """The next bytes, or none at the end."""
    while True:
        try:
            return os.read(descriptor, BYTES)
        except BlockingIOError:
            await ready(descriptor)
        except OSError:
            # No program has the terminal open any more.
            return b""


async def write(descriptor, part):
    while part:
        try:
            part = part[os.write(descriptor, part) :]
        except BlockingIOError:
            await ready(descriptor, to_write=True)
        except OSError:
            # The program no longer reads.
            return


async def ready(descriptor, to_write=False):
    loop = asyncio.get_running_loop()
    add, remove = (loop.add_writer, loop.remove_writer) if to_write else (loop.add_reader, loop.remove_reader)
    waiting = loop.create_future()
    add(descriptor, lambda: waiting.done() or waiting.set_result(None))
    try:
        await waiting
    finally:
        remove(descriptor)


async def listen():
    server = await asyncssh.listen(
        LOOPBACK,
        0,
        server_factory=Server,
        server_host_keys=[asyncssh.generate_private_key(kind) for kind in HOST_KEYS],
        process_factory=serve,
        encoding=None,
        encryption_algs=CIPHERS,
        mac_algs=HASHES,
        line_editor=False,
        sftp_factory=Files,
        allow_scp=True,
        keepalive_interval=15,
        # Everybody who can log in to this machine as root could use the keys of the client's agent.
        agent_forwarding=False,
    )
    print(server.get_port(), flush=True)
    idle_s = 0
    while idle_s < IDLE_S:
        await asyncio.sleep(10)
        idle_s = 0 if Server.connections > 0 else idle_s + 10


def main():
    asyncio.run(listen())


if __name__ == "__main__":
    main()
