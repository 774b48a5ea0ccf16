"""The first program in the sandbox of a job without the provider's Ray, or whose Ray starts on demand. It reports
the same events as `ray/launch.py` and starts nothing.

The sandbox exists as long as its first program, and the job's output can be packed only inside, so this program stays
until it is killed. It imports little, because every such job waits for it: `signal` and `socket` would load
`enum`. `plainLine` in `ray/launcher.ts` describes its input.
"""

import _signal
import os
import sys

ROOT = os.environ.get("SWARM_ROOT", "")


def report(event):
    os.write(1, ('swarm-launcher {"event": "%s"}\n' % event).encode())


def listen(host: str, port: str):
    import _socket

    server = _socket.socket()
    server.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
    try:
        server.bind((host, int(port)))
        server.listen()
    except OSError:
        # The job probably needs no Ray, and must not fail for it.
        return None
    return server


def wait_for_client(server) -> None:
    """Reports a client that connects to Ray without Swarm's hooks. It tries again until Ray has taken over the port."""
    import select

    if server in select.select([server, 0], [], [])[0]:
        report("wanted")
    server.close()


# Slurm signals every process, and the sandbox has to outlast the program.
_signal.signal(_signal.SIGTERM, _signal.SIG_IGN)
report("ready")
line = sys.stdin.readline()
if not line.endswith("\n"):
    sys.exit()
token, events, *address = line.split()
os.makedirs(f"{ROOT}/ray/output", exist_ok=True)
# For a cluster that the program starts itself, or that starts on demand.
file = os.open(f"{ROOT}/ray/token", os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
os.write(file, token.encode())
os.close(file)
server = listen(*address) if address else None
for event in events.split(","):
    report(event)
if server is not None:
    wait_for_client(server)
os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
while True:
    _signal.pause()
