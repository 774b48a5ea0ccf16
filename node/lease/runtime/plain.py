"""The first program in the sandbox of a job without the provider's Ray. It reports the same events as
`ray/launch.py` and starts nothing.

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


# Slurm signals every process, and the sandbox has to outlast the program.
signal.signal(signal.SIGTERM, signal.SIG_IGN)
report("ready")
line = sys.stdin.buffer.readline()
if not line.endswith(b"\n"):
    sys.exit()
os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
os.makedirs(f"{ROOT}/ray/output", exist_ok=True)
message = json.loads(line)
# For a cluster that the program starts itself.
token = os.open(f"{ROOT}/ray/token", os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
os.write(token, message["token"].encode())
os.close(token)
if "announce" in message:
    report("listening")
report("started")
while True:
    signal.pause()
