"""Delays the start of Ray's dashboard agent, and answers in its place until then.

`python -I _agent.py SECONDS COMMAND...` runs the agent's command after the given time, or as soon as somebody wants
the dashboard. The agent costs each member two
seconds of CPU time and 100 MB of memory, and only the dashboard needs it. But Ray's processes connect to it as soon as
they start, and each writes an error to the job's log after 30 s without an answer.
"""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc

ROOT = os.environ.get("SWARM_ROOT", "")

PORT_FLAG = "--grpc-port="
# The head has this file if somebody wants the dashboard (see `_swarm_ray/dashboard.py`).
WANTED_FILE = f"{ROOT}/ray/dashboard-wanted"
LOOK_EVERY_S = 0.5


class EmptyAnswers(grpc.GenericRpcHandler):
    """Answers every request with an empty message, in which all fields have their defaults."""

    def service(self, handler_call_details):
        return grpc.unary_unary_rpc_method_handler(lambda request, context: b"")


def answer_for(seconds, port):
    server = grpc.server(ThreadPoolExecutor(1), handlers=[EmptyAnswers()], options=[("grpc.so_reuseport", 0)])
    server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    end = time.monotonic() + seconds
    while time.monotonic() < end and not os.path.exists(WANTED_FILE):
        time.sleep(min(seconds, LOOK_EVERY_S))
    server.stop(grace=None).wait()


def main():
    seconds, command = float(sys.argv[1]), sys.argv[2:]
    port = next(arg for arg in command if arg.startswith(PORT_FLAG)).removeprefix(PORT_FLAG)
    answer_for(seconds, port)
    os.execv(command[0], command)


main()
