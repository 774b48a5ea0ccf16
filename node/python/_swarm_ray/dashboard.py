"""Starts Ray's dashboard on the head when somebody connects to it for the first time.

`ray list`, `ray.util.state` and `JobSubmissionClient` ask the GCS for the dashboard's address. Most jobs never do, so
the dashboard's 350 MB and seconds of CPU time are spent only on those that do. Until then a thread of `ray start`
listens in its place.
"""

import contextlib
import os
import socket
import subprocess
import threading
import time

from _swarm_ray.nodes import answers
from _swarm_root import ROOT

# Ray would start a dashboard with most parts switched off. Without these two arguments it has them all.
REMOVED = ("--modules-to-load=UsageStatsHead", "--disable-frontend")
# If this file exists, the head's dashboard agent starts at once (see `swarm/_agent.py`). Submitted jobs need it.
WANTED_FILE = f"{ROOT}/ray/dashboard-wanted"
# Ray's agents send events here. They are for people who look at the dashboard, so they do not start it.
EVENTS = b"POST /report_events "
SUBMISSION = b"POST /api/jobs/ "
IP_FLAG = "--node-ip-address="
# As in `node/lease/runtime/ray/ports.ts`.
AGENT_PORT = 20006
WITHOUT_USAGE_STATS = os.path.join(os.path.dirname(__file__), "usage_stats.py")
LOOPBACK = "127.0.0.1"
CONNECT_EVERY_S = 0.05
START_TIMEOUT_S = 180
# By default the dashboard exits if one of its processes needs more than 30 s to start, as it can on busy cores.
PATIENT = {"RAY_DASHBOARD_SUBPROCESS_MODULE_WAIT_READY_TIMEOUT": str(START_TIMEOUT_S)}
BYTES = 65536


class Dashboard:
    """The dashboard's process. It exists from the first call of `connect` on."""

    def __init__(self, command, port, read_log):
        """`command` is Ray's own, `port` is where the dashboard listens, and `read_log` returns its last lines."""
        own = {"--host": "0.0.0.0", "--port": str(port)}
        self._command = [word for part in command if part not in REMOVED for word in replace(part, own)]
        self._agent = next(((part.partition("=")[2], AGENT_PORT) for part in command if part.startswith(IP_FLAG)), None)
        self._port = port
        self._read_log = read_log
        self._lock = threading.Lock()
        self._process = None

    def is_running(self):
        return self._process is not None and self._process.poll() is None

    def connect(self):
        """Returns a connection to the dashboard. Raises an OSError that says why there is none."""
        with self._lock:
            if not self.is_running():
                open(WANTED_FILE, "w").close()
                self._process = subprocess.Popen(self._command, stdin=subprocess.DEVNULL, env={**PATIENT, **os.environ})
        deadline = time.monotonic() + START_TIMEOUT_S
        while self.is_running() and time.monotonic() < deadline:
            with contextlib.suppress(OSError):
                return socket.create_connection((LOOPBACK, self._port))
            time.sleep(CONNECT_EVERY_S)
        raise OSError("\n".join(["Ray's dashboard did not start. It needs 350 MB of the head's memory.", *self._read_log()]))

    def wait_for_agent(self) -> None:
        """The head's agent runs submitted jobs. It starts with the dashboard, which would wait only 10 s for it."""
        deadline = time.monotonic() + START_TIMEOUT_S
        while self._agent and not answers(*self._agent, 1) and time.monotonic() < deadline:
            time.sleep(CONNECT_EVERY_S)


def replace(part, values):
    if part.endswith("/dashboard.py"):
        return [WITHOUT_USAGE_STATS, part]
    name = part.partition("=")[0]
    return [f"{name}={values[name]}" if name in values else part]


def accept_all(server, dashboard):
    """Passes connections on to the dashboard, each in threads of its own. Never returns."""
    while True:
        client = server.accept()[0]
        threading.Thread(target=serve, args=(client, dashboard), daemon=True).start()


def serve(client, dashboard):
    with client, contextlib.suppress(OSError):
        first = client.recv(BYTES)
        if not first:
            return
        if first.startswith(EVENTS) and not dashboard.is_running():
            return answer(client, "200 OK", "")
        try:
            upstream = dashboard.connect()
        except OSError as error:
            return answer(client, "502 Bad Gateway", str(error))
        with upstream:
            if first.startswith(SUBMISSION):
                dashboard.wait_for_agent()
            upstream.sendall(first)
            back = threading.Thread(target=copy, args=(upstream, client), daemon=True)
            back.start()
            copy(client, upstream)
            back.join()


def answer(client, status, text):
    body = text.encode()
    head = f"HTTP/1.1 {status}\r\ncontent-type: text/plain\r\ncontent-length: {len(body)}\r\nconnection: close\r\n\r\n"
    client.sendall(head.encode() + body)
    client.shutdown(socket.SHUT_WR)
    # If the rest of the request stayed unread, the kernel would reset the connection, and the answer could be lost.
    while client.recv(BYTES):
        pass


def copy(source, target):
    """Copies until the source ends. After an error both connections are over."""
    try:
        while data := source.recv(BYTES):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)
    except OSError:
        for one in (source, target):
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
