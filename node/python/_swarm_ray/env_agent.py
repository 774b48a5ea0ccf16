"""Delays the start of Ray's agent for runtime environments until it is needed, and gives it Swarm's plugin.

`python -I -S env_agent.py COMMAND...` runs the agent's command when the raylet connects to its port. The raylet loses
that connection, and tries again. Most jobs have no runtime environment, and the agent would import Ray on every member
just as the job's program and its first worker do.
"""

import os
import select
import socket
import sys
import time

ROOT = os.environ.get("SWARM_ROOT", "")

PORT_FLAG = "--runtime-env-agent-port="
# A driver with a runtime environment, or the dashboard, is about to need the agent. See `start.py` and `dashboard.py`.
WANTED_FILES = (f"{ROOT}/ray/.needs-helpers", f"{ROOT}/ray/dashboard-wanted")
LOOK_EVERY_S = 0.25
# The dashboard asks every member's agent, and does not try again. A short job is over by then.
MAX_WAIT_S = 30
NICENESS = 10
PLUGINS_VARIABLE = "RAY_RUNTIME_ENV_PLUGINS"


def wait_until_wanted(port: int) -> bool:
    """Returns False if nobody has asked in time."""
    deadline = time.monotonic() + MAX_WAIT_S
    with socket.create_server(("0.0.0.0", port)) as server:
        while time.monotonic() < deadline:
            if any(map(os.path.exists, WANTED_FILES)) or select.select([server], [], [], LOOK_EVERY_S)[0]:
                return True
    return False


def add_plugin(_: object) -> None:
    """Runs in Ray's own processes. Only an agent that can import the plugin may get the variable: any other would exit."""
    if any(arg.startswith("--runtime-env-dir") for arg in sys.argv):
        import json

        plugins = json.loads(os.environ.get(PLUGINS_VARIABLE) or "[]")
        os.environ[PLUGINS_VARIABLE] = json.dumps([*plugins, {"class": "_swarm_ray.env_plugin.JobPackages"}])


def main(command: "list[str]") -> None:
    port = next(arg for arg in command if arg.startswith(PORT_FLAG)).removeprefix(PORT_FLAG)
    if not wait_until_wanted(int(port)):
        os.nice(NICENESS)
    os.execv(command[0], command)


if __name__ == "__main__":
    main(sys.argv[1:])
