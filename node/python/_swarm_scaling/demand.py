"""Computes how many more nodes Ray's demand needs, by packing it onto the present nodes and then onto new ones."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any

# Every node but the head has this resource, see `node/lease/runtime/ray/arguments.ts`.
_WORKER = {"swarm_worker": 1_000_000.0}
# Resources and labels that name one node, so that no other node can have them.
_UNIQUE = ("node:", "swarm_p_", "swarm/", "ray.io/node-id")
_LABEL_IN = 1
_EPSILON = 1e-6
# Ray Data rounds a node's memory to 0.1 GiB.
_ROUNDING_BYTES = 0.06 * 2**30


@dataclass(frozen=True)
class Bundle:
    resources: dict[str, float]
    # Ray's `LabelSelector` messages, of which one must match.
    selectors: Sequence[Any] = ()


@dataclass(frozen=True)
class Node:
    resources: dict[str, float]
    labels: dict[str, str]

    def fits(self, bundle: Bundle) -> bool:
        has_room = all(self.resources.get(name, 0) + _EPSILON >= amount for name, amount in bundle.resources.items())
        return has_room and (not bundle.selectors or any(map(self._matches, bundle.selectors)))

    def without(self, bundle: Bundle) -> Node:
        return replace(self, resources={name: free - bundle.resources.get(name, 0) for name, free in self.resources.items()})

    def _matches(self, selector: Any) -> bool:
        rules = selector.label_constraints
        return all((self.labels.get(rule.label_key) in rule.label_values) == (rule.operator == _LABEL_IN) for rule in rules)


@dataclass(frozen=True)
class Group:
    """Bundles that are useful only together, `count` times."""

    bundles: list[Bundle]
    count: int = 1
    is_spread: bool = False


def new_node(nodes: Sequence[Any]) -> Node:
    """What a new worker is expected to have: what all of these `NodeState` messages have, as much as the largest."""
    like = max(nodes, key=lambda node: [node.total_resources.get(name, 0) for name in ("GPU", "CPU", "memory")])
    # Placement groups appear as resources too.
    names = [name for name in like.total_resources if not name.startswith(_UNIQUE) and "_group_" not in name]
    resources = {name: like.total_resources[name] for name in names if all(name in node.total_resources for node in nodes)}
    labels = set.intersection(*(set(node.labels.items()) for node in nodes))
    return Node({**resources, **_WORKER}, {key: value for key, value in labels if not key.startswith(_UNIQUE)})


def missing_nodes(state: Any, requested: list[dict[str, float]], nodes: Sequence[Any], new: Node, max_nodes: int) -> int:
    """`state` is Ray's `ClusterResourceState`, and `requested` has the bundles of `request_resources`."""
    free = [Node(dict(node.available_resources), dict(node.labels)) for node in nodes]
    pending = [*map(_placement_group, state.pending_gang_resource_requests), *map(_counted, state.pending_resource_requests)]
    # `request_resources` sets the size of the cluster, whether its nodes are busy or not.
    whole = [Node(dict(node.total_resources), dict(node.labels)) for node in nodes]
    sizes = [Group([_requested(each, [new, *whole])]) for each in requested]
    sizes += [_counted(each) for constraint in state.cluster_resource_constraints for each in constraint.resource_requests]
    return max(_pack(pending, free, new, max_nodes), _pack(sizes, whole, new, max_nodes)) - len(nodes)


def _bundle(request: Any) -> Bundle:
    return Bundle(dict(request.resources_bundle), request.label_selectors)


def _counted(requests: Any) -> Group:
    return Group([_bundle(requests.request)], requests.count)


def _placement_group(gang: Any) -> Group:
    requests = gang.requests or [each for selector in gang.bundle_selectors[:1] for each in selector.resource_requests]
    constraints = [constraint for request in requests for constraint in request.placement_constraints]
    bundles = sorted(map(_bundle, requests), key=lambda each: [-each.resources.get(name, 0) for name in ("GPU", "CPU")])
    if any(each.HasField("affinity") for each in constraints):
        total: Any = sum((Counter(each.resources) for each in bundles), Counter())
        return Group([replace(bundles[0], resources=total)])
    return Group(bundles, is_spread=any(each.HasField("anti_affinity") for each in constraints))


def _requested(resources: dict[str, float], nodes: list[Node]) -> Bundle:
    """Ray Data requests whole nodes: its workers and one more. If the head counted as that one, the job would never grow."""
    is_whole = any(
        resources.get("CPU") == node.resources.get("CPU")
        and abs(resources.get("memory", 0) - node.resources.get("memory", 0)) < _ROUNDING_BYTES
        for node in nodes
    )
    return Bundle(_WORKER if is_whole and "memory" in resources else resources)


def _pack(groups: Iterable[Group], nodes: list[Node], new: Node, max_nodes: int) -> int:
    for group in groups:
        takes_room = any(amount > 0 for bundle in group.bundles for amount in bundle.resources.values())
        for _ in range(group.count if takes_room else 1):
            placed = _place(group, list(nodes), new)
            if placed is None or len(placed) > max_nodes:
                break
            nodes = placed
    return len(nodes)


def _place(group: Group, nodes: list[Node], new: Node) -> list[Node] | None:
    taken: set[int] = set()
    for bundle in group.bundles:
        at = next((at for at, node in enumerate([*nodes, new]) if at not in taken and node.fits(bundle)), None)
        if at is None:
            return None
        if at == len(nodes):
            nodes.append(new)
        nodes[at] = nodes[at].without(bundle)
        if group.is_spread:
            taken.add(at)
    return nodes
