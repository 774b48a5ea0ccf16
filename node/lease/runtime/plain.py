"""The first program in the sandbox of a job without the provider's Ray, or whose Ray starts on demand. It reports
the same events as `ray/launch.py` and starts nothing.

The sandbox exists as long as its first program, and the job's output can be packed only inside, so this program stays
until it is killed. It imports little, because every such job waits for it.
"""

import json
import os
import signal
import sys

ROOT = os.environ.get("SWARM_ROOT", "")


def report(event):
    os.write(1, ('swarm-launcher {"event": "%s"}\n' % event).encode())


def wait_for_client(host: str, port: int) -> None:
    """Reports a client that connects to Ray without Swarm's hooks. It tries again until Ray has taken over the port."""
    import _socket
    import select

    server = _socket.socket()
    server.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
    server.bind((host, port))
    server.listen()
    report("open")
    if server in select.select([server, 0], [], [])[0]:
        report("wanted")
    server.close()


# Slurm signals every process, and the sandbox has to outlast the program.
signal.signal(signal.SIGTERM, signal.SIG_IGN)
report("ready")
line = sys.stdin.buffer.readline()
if not line.endswith(b"\n"):
    sys.exit()
os.makedirs(f"{ROOT}/ray/output", exist_ok=True)
message = json.loads(line)
# For a cluster that the program starts itself.
token = os.open(f"{ROOT}/ray/token", os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
os.write(token, message["token"].encode())
os.close(token)
if "listen" in message:
    wait_for_client(**message["listen"])
elif "onDemand" in message:
    report("open")
else:
    if "announce" in message:
        report("listening")
    report("started")
os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
while True:
    signal.pause()
