"""Waits until Ray knows which of its nodes are lost."""

import socket
import time

# Ray takes up to 11 s to declare a silent node dead (see `ELASTIC_HEAD_ENVIRONMENT` in `spec.ts`), and up to 3 s if the
# node refuses connections.
_MAX_WAIT_S = 12
_POLL_INTERVAL_S = 0.1
_CONNECT_TIMEOUT_S = 1


def wait_for_lost_nodes(nodes, is_reachable, now=time.monotonic, sleep=time.sleep):
    """Waits until Ray has declared all unreachable nodes dead, or they are reachable again, but for 12 s at most."""
    deadline = now() + _MAX_WAIT_S
    lost = [node["NodeID"] for node in nodes() if node["Alive"] and not is_reachable(node)]
    while lost and now() < deadline:
        sleep(_POLL_INTERVAL_S)
        known = [node for node in nodes() if node["NodeID"] in lost]
        lost = [node["NodeID"] for node in known if node["Alive"] and not is_reachable(node)]


def is_reachable(node):
    """Whether the Ray process of a node from `ray.nodes()` accepts connections."""
    return answers(node["NodeManagerAddress"], node["NodeManagerPort"], _CONNECT_TIMEOUT_S)


def answers(host, port, timeout_s):
    try:
        socket.create_connection((host, port), timeout_s).close()
        return True
    except OSError:
        return False
