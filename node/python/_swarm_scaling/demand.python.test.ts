/** Tests `demand.py` with Ray's own messages. The cluster is a busy head with two CPUs, and may grow to five nodes. */
import { execFileSync } from 'node:child_process'
import { dirname } from 'node:path'
import test from 'ava'
import { findEnvironment } from '../../lease/environment/environment.ts'

const PROGRAM = `
import json, sys
sys.path.insert(0, sys.argv[1])
from ray.core.generated.autoscaler_pb2 import ClusterResourceState
from _swarm_scaling.demand import missing_nodes, new_node
head = dict(total_resources={"CPU": 2, "memory": 2e9, "node:head": 1}, labels={"swarm/name": "a"})
def missing(requested=(), **demand):
    state = ClusterResourceState(node_states=[head], **demand)
    return missing_nodes(state, requested, state.node_states, new_node(state.node_states), 5)
def tasks(count, resources, name=None):
    selectors = [dict(label_constraints=[dict(label_key="swarm/name", operator=1, label_values=[name])])] if name else []
    return missing(pending_resource_requests=[dict(count=count, request=dict(resources_bundle=resources, label_selectors=selectors))])
def group(count, *rules):
    request = dict(resources_bundle={"CPU": 1}, placement_constraints=[{rule: {"label_name": "x"}} for rule in rules])
    return missing(pending_gang_resource_requests=[dict(requests=[request] * count)])
print(json.dumps({case: eval(case) for case in sys.argv[2:]}))
`
const MISSING_NODES = {
  'missing()': 0,
  'tasks(3, {"CPU": 1})': 2,
  'tasks(10**9, {"CPU": 1})': 4,
  'tasks(10**9, {})': 0,
  'tasks(1, {"CPU": 3})': 0,
  'tasks(1, {"GPU": 1})': 0,
  'tasks(1, {"CPU": 1, "node:head": 0.1})': 0,
  'tasks(1, {"CPU": 1}, name="a")': 0,
  'group(3)': 2,
  'group(9)': 0,
  'group(3, "anti_affinity")': 3,
  'group(2, "affinity")': 1,
  'group(3, "affinity")': 0,
  'missing([{"CPU": 1}] * 2)': 0,
  'missing([{"CPU": 1}] * 5)': 2,
  'missing([{"CPU": 2, "GPU": 0, "memory": 1.9 * 2**30}])': 1
}

const python = (await findEnvironment())?.python
const withRay = python === undefined ? test.skip : test

withRay('[needs Ray] only demand that new nodes could meet adds nodes', (t) => {
  const args = ['-IBc', PROGRAM, dirname(import.meta.dirname), ...Object.keys(MISSING_NODES)]
  t.deepEqual(JSON.parse(execFileSync(python ?? '', args, { encoding: 'utf8' })), MISSING_NODES)
})
