"""The launch agent that `mpirun` calls in place of SSH: runs a command on another member of the job.

Usage: mpi_agent.py LAUNCHER_ADDRESS PORT HOST COMMAND... The other end is `shell.py`, see
`node/lease/mpi/launch.ts`. In a container image this runs with the image's Python, which may be old.
"""

import json
import os
import signal
import socket
import struct
import sys
import time

HEAD = struct.Struct(">cI")
CONNECT_S = 60
VENV = "/env"
# Exit codes of a daemon that did not start.
NOT_STARTED = (126, 127)
ONLY_ONE_LAUNCHER = (
    "mpirun was started on a second provider, which would make a second MPI world. "
    "Remove --per-node, or call mpirun only where $SWARM_NODE_RANK is 0"
)


def run(connection: socket.socket, command: str) -> int:
    """Passes the command's output on, and returns its exit code. MPI's daemons read no input."""
    start = json.dumps({"argv": ["/bin/sh", "-c", command], "variables": {}}).encode()
    connection.sendall(HEAD.pack(b"s", len(start)) + start + HEAD.pack(b"z", 0))
    frames = connection.makefile("rb")
    while True:
        head = frames.read(HEAD.size)
        if len(head) < HEAD.size:
            raise ConnectionError("the connection was closed")
        letter, length = HEAD.unpack(head)
        content = frames.read(length)
        if letter == b"x":
            return int(content)
        output = sys.stdout.buffer if letter == b"o" else sys.stderr.buffer
        output.write(content)
        output.flush()


def portable(command: str) -> str:
    """The launcher names its daemon by its own real path, and that of the venv differs between providers."""
    return command.replace(os.path.realpath(VENV), VENV)


def fail(reason: str) -> int:
    print(f"swarm: {reason}", file=sys.stderr, flush=True)
    return NOT_STARTED[0]


def stop_launcher(pid: int) -> None:
    # It passes our stderr on, and needs a moment for that.
    time.sleep(1)
    if os.getppid() == pid:
        os.kill(pid, signal.SIGKILL)


def main(launcher: str, port: str, host: str, *words: str) -> int:
    # MPI gives the other members this one's working directory and variables.
    if os.environ.get("SWARM_ROOT"):
        return fail("MPI on several providers needs the same paths on all. Add `--isolation paths`, or use `--nodes 1`")
    with socket.socket() as connection:
        try:
            connection.bind((launcher, 0))
        except OSError:
            return fail(ONLY_ONE_LAUNCHER)
        try:
            connection.settimeout(CONNECT_S)
            connection.connect((host, int(port)))
            connection.settimeout(None)
            return run(connection, portable(" ".join(words)))
        except ConnectionRefusedError:
            return fail(f"the provider at {host} cannot start MPI processes. It needs more than a process sandbox")
        except socket.gaierror:
            return fail(f"{host} is not a member of this job. Remove the host list from mpirun, or use rank0, rank1, ...")
        except OSError as error:
            return fail(f"could not run MPI processes on {host}: {error}")


if __name__ == "__main__":
    parent = os.getppid()
    code = main(*sys.argv[1:])
    # MPICH 4.0 would wait for its daemon forever. Newer ones, and Open MPI, end by themselves.
    if code in NOT_STARTED and "--control-port" in sys.argv:
        stop_launcher(parent)
    sys.exit(code)
