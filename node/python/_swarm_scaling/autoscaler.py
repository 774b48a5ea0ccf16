"""Takes the place of Ray's autoscaler: reports demand to the lead's node, and drains idle workers.

It is a thread of the head's launcher, which has already imported the job's version of Ray.
"""

from __future__ import annotations

import json
import time
from collections import deque
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection
from importlib.util import find_spec
from typing import Any

from ray._private.internal_api import node_stats
from ray.core.generated import autoscaler_pb2 as messages

from _swarm_ray.start import JOB_API
from _swarm_scaling.demand import Node, missing_nodes, new_node

_POLL_S = 1
_TIMEOUT_S = 30
# Demand must last for this many polls. A shorter burst would be over before a provider has joined.
_STEADY_POLLS = 3
_DRAIN_RETRY_S = 10
_REQUEST_KEY = b"autoscaler_resource_request"


class Autoscaler:
    def __init__(self, gcs: Any, min_nodes: int, max_nodes: int, idle_ms: float) -> None:
        self._gcs, self._min_nodes, self._max_nodes, self._idle_ms = gcs, min_nodes, max_nodes, idle_ms
        self._wanted = deque([0], maxlen=_STEADY_POLLS)
        # The addresses of workers that were asked to drain, and have not refused.
        self._draining: set[str] = set()
        self._retry_at: dict[str, float] = {}
        self._announced: Node | None = None

    def run(self) -> None:
        last_error = ""
        while True:
            try:
                self._poll()
            except Exception as error:
                if repr(error) != last_error:
                    print(f"autoscaler: {error!r}", flush=True)
                last_error = repr(error)
            time.sleep(_POLL_S)

    def _poll(self) -> None:
        reply = messages.GetClusterResourceStateReply.FromString(self._gcs.get_cluster_resource_state(_TIMEOUT_S))
        state = reply.cluster_resource_state
        alive = [node for node in state.node_states if node.status in (messages.RUNNING, messages.IDLE)]
        nodes = [node for node in alive if node.node_ip_address not in self._draining]
        if not nodes:
            return
        new = new_node(nodes)
        requested = json.loads(self._gcs.internal_kv_get(_REQUEST_KEY, timeout=_TIMEOUT_S) or "[]")
        # Some versions of Ray store each bundle with its label selector.
        requested = [each.get("resources", each) for each in requested]
        missing = missing_nodes(state, requested, nodes, new, self._max_nodes)
        self._wanted.append(len(nodes) + missing if missing else 0)
        may_drain = self._report()
        self._announce(new)
        for node in alive:
            others = [each for each in nodes if each is not node]
            # Its answer was lost.
            is_unsure = node.node_ip_address in self._draining
            is_spare = may_drain and self._is_idle(node) and len(others) >= self._min_nodes
            if is_unsure or (is_spare and not missing_nodes(state, requested, others, new, self._max_nodes)):
                return self._drain(node)

    def _announce(self, new: Node) -> None:
        """Ray Data requests only the kinds of nodes that the cluster's configuration has."""
        if new == self._announced:
            return
        self._announced = new
        resources = {name: int(amount) for name, amount in new.resources.items()}
        group = messages.NodeGroupConfig(name="providers", resources=resources, max_count=self._max_nodes)
        self._gcs.report_cluster_config(messages.ClusterConfig(node_group_configs=[group]).SerializeToString())

    def _is_idle(self, node: Any) -> bool:
        is_due = time.monotonic() >= self._retry_at.get(node.node_ip_address, 0)
        return is_due and "swarm_worker" in node.total_resources and node.idle_duration_ms >= self._idle_ms

    def _drain(self, node: Any) -> None:
        address = node.node_ip_address
        self._retry_at[address] = time.monotonic() + _DRAIN_RETRY_S
        if address not in self._draining and self._is_owner(node):
            return
        # The node must know before the raylet exits. The raylet refuses if it has a task, an actor or a stored object.
        self._draining.add(address)
        self._report()
        is_accepted, _ = self._gcs.drain_node(node.node_id.hex(), messages.DRAIN_NODE_REASON_IDLE_TERMINATION, "idle", 0)
        if not is_accepted:
            self._draining.discard(address)
            self._report()

    def _is_owner(self, node: Any) -> bool:
        """Objects and actors die with the process that created them, even if they are on another node. Ray overlooks that."""
        if find_spec("grpc") is None:
            return True
        infos = self._gcs.get_all_node_info(timeout=_TIMEOUT_S).values()
        port = next(info.node_manager_port for info in infos if info.node_id == node.node_id)
        workers = node_stats(node.node_ip_address, port, include_memory_info=False).core_workers_stats
        return any(worker.num_owned_objects or worker.num_owned_actors for worker in workers)

    def _report(self) -> bool:
        """Returns whether another worker may be drained."""
        with closing(HTTPConnection(JOB_API, timeout=_TIMEOUT_S)) as connection:
            connection.request("POST", "/scaling", json.dumps({"nodes": min(self._wanted), "draining": list(self._draining)}))
            response = connection.getresponse()
            if response.status != HTTPStatus.OK:
                raise ConnectionError(f"the job API answered with status {response.status}")
            return bool(json.load(response)["mayDrain"])
