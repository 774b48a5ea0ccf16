/** Programs for tests of Ray's start on demand. */

/** Hides a program's text from the guess whether its job uses Ray. */
export function unguessable(program: string): string {
  return `exec(bytes.fromhex("${Buffer.from(program).toString('hex')}"))`
}

/** Prints whether Ray has started on the first member, and then on how many nodes its tasks run. */
export const TASKS_ON_ALL_NODES = unguessable(`
import os
if os.environ.get("SWARM_NODE_RANK", "0") != "0":
    raise SystemExit
print("started before:", os.path.exists(os.environ["SWARM_OUTPUT"] + "/../t/session_latest"), flush=True)
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On

ray.init()
where = ray.remote(lambda: ray.get_runtime_context().get_node_id())
tasks = [where.options(scheduling_strategy=On(node["NodeID"], soft=False)).remote() for node in ray.nodes()]
print("nodes:", len(set(ray.get(tasks))))
`)
