/** Tests what `_swarm_ray/data.py` does when Ray Data starts to read. The parts of Ray that it uses are doubles. */
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import test from 'ava'

/** Doubles of the modules that `_swarm_ray/data.py` imports. */
const DOUBLES = `
import json, sys, types
from types import SimpleNamespace as Some
def module(name, **names):
    sys.modules[name] = made = types.ModuleType(name)
    vars(made).update(names)
is_connected = True
cluster = [{"NodeID": "a", "Alive": True, "Resources": {"CPU": 2.0}}, {"NodeID": "b", "Alive": False, "Resources": {"CPU": 4.0}}]
module("ray", nodes=lambda: cluster, is_initialized=lambda: is_connected)
module("ray.data")
module("ray.data._internal")
module("ray.data._internal.execution")
module("ray.data._internal.execution.execution_callback", ExecutionCallback=object)
module("swarm")  # a module of the job's own
sys.path.insert(0, sys.argv[1])
`
const IMPORT = 'from _swarm_ray.data import Budget'

/** Starts to read a data set whose coordinator knows `known`, and prints what the coordinator knows then. */
const START = `${DOUBLES}
${IMPORT}
known = json.loads(sys.argv[2])
coordinator = Some() if known is None else Some(_cached_reserved_resources=known)
Budget().before_execution_starts(Some(_cluster_autoscaler=Some(_autoscaling_coordinator=coordinator)))
print(json.dumps(vars(coordinator)))
`

/** Runs a data set until after its first block, and prints which calls reached Ray Data's own processes by each step. */
const FIRST_BLOCK = `${DOUBLES}
calls = []
class Statistics:
    @staticmethod
    def register_dataset_to_stats_actor(name): calls.append("register " + name)
    @staticmethod
    def update_execution_metrics(name, state): calls.append("update " + state)
    @staticmethod
    def update_iteration_metrics(name): raise RuntimeError("the process cannot be reached")
class Coordinator:
    _cached_reserved_resources = {"a": {}}
    def request_resources(self, resources): calls.append("request " + str(resources))
    def cancel_request(self): calls.append("cancel")
    def get_reserved_resources(self): calls.append("ask")
module("ray.data._internal.stats", _StatsManager=Statistics)
module("ray.data._internal.cluster_autoscaler")
module("ray.data._internal.cluster_autoscaler.default_autoscaling_coordinator", DefaultAutoscalingCoordinator=Coordinator)
${IMPORT}
budget, coordinator, metrics = Budget(), Coordinator(), Some(num_task_outputs_generated=0)
steps = []
class Operator: metrics = metrics
def step():
    budget.on_execution_step(Some(_topology={Operator(): None}))
    steps.append(list(calls))
coordinator.request_resources(resources=[])
Statistics.register_dataset_to_stats_actor("set")
Statistics.update_iteration_metrics("set")
Statistics.update_execution_metrics("set", state="running")
assert coordinator.get_reserved_resources() == {"a": {}}
step()
metrics.num_task_outputs_generated = 1
step()
Budget()
coordinator.get_reserved_resources()
coordinator.cancel_request()
step()
is_connected = False
coordinator.cancel_request()
step()
print(json.dumps(steps))
`
const PACKAGE = fileURLToPath(new URL('.', import.meta.url))

function runPython(program: string, ...args: readonly string[]): unknown {
  return JSON.parse(execFileSync('python3', ['-I', '-B', '-c', program, PACKAGE, ...args], { encoding: 'utf8' }))
}

const resourcesAfterStart = (known: unknown): unknown => runPython(START, JSON.stringify(known))

test('Ray Data starts with the resources of all living nodes, also if the job has a module `swarm` of its own', (t) => {
  t.deepEqual(resourcesAfterStart({}), { _cached_reserved_resources: { a: { CPU: 2 } } })
})

test('known resources are kept, and another version of Ray is left alone', (t) => {
  const known = { a: { CPU: 1 } }
  t.deepEqual(resourcesAfterStart(known), { _cached_reserved_resources: known })
  t.deepEqual(resourcesAfterStart(null), {})
})

test("Ray Data's own processes start after the first block, and then hear everything in order", (t) => {
  const heard = ['request []', 'register set', 'update running']
  t.deepEqual(runPython(FIRST_BLOCK), [[], heard, [...heard, 'ask', 'cancel'], [...heard, 'ask', 'cancel']])
})
