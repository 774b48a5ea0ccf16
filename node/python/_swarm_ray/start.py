"""Lets a program start before Ray is up or even started: its `ray.init` calls `wait_if_early` before it connects."""

import json
import os
import time

from _swarm_root import ROOT

# `launch.py` makes this file once Ray is up. If Ray fails, the node ends the program.
UP_FILE = f"{ROOT}/ray/.ray-is-up"
# Ray's helpers start later than Ray, unless this file exists. One of them makes runtime environments.
HELPERS_FILE = f"{ROOT}/ray/.needs-helpers"
# The process that brings the output of tasks to the program writes its first line here when it begins to work. A short
# program could end before that. The process starts before the first worker, so this wait delays no task.
LOG_FILE = f"{ROOT}/ray/t/session_latest/logs/log_monitor.log"
MAX_LOG_WAIT_S = 10
LOOK_EVERY_S = 0.01
# As in `node/lease/sandbox/spec.ts`. A program may not pass `SWARM_API` on to its children.
JOB_API = "127.0.0.1:20080"
ASK_EVERY_S = 0.1


def wait_if_early(settings):
    """Waits for Ray if this program was started before it. `settings` are those of `ray.init`."""
    if "SWARM_WAITS_FOR_RAY" not in os.environ:
        return
    job_config = json.loads(os.environ.get("RAY_JOB_CONFIG_JSON_ENV_VAR", "{}"))
    if settings.get("runtime_env") or settings.get("job_config") or job_config.get("runtime_env"):
        open(HELPERS_FILE, "w").close()
    if os.environ["SWARM_WAITS_FOR_RAY"] == "on-demand":
        _demand()
    while not os.path.exists(UP_FILE):
        time.sleep(LOOK_EVERY_S)
    deadline = time.monotonic() + MAX_LOG_WAIT_S
    while not _has_text(LOG_FILE) and time.monotonic() < deadline:
        time.sleep(LOOK_EVERY_S)


def _demand() -> None:
    """Has the node start Ray on all members, see `node/lease/work/ray-demand.ts`. If that fails, it ends the program."""
    from contextlib import closing
    from http import HTTPStatus
    from http.client import HTTPConnection

    while True:
        with closing(HTTPConnection(JOB_API)) as connection:
            connection.request("POST", "/ray")
            status = connection.getresponse().status
        if status == HTTPStatus.NO_CONTENT:
            return
        if status not in (HTTPStatus.ACCEPTED, HTTPStatus.SERVICE_UNAVAILABLE):
            raise ConnectionError(f"Swarm cannot start Ray: its job API answered with status {status}")
        time.sleep(ASK_EVERY_S)


def _has_text(path):
    try:
        return os.path.getsize(path) > 0
    except OSError:
        return False
