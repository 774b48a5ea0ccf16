/** Jobs that do not mention Ray begin without it, and get their whole cluster as soon as they need it. */
import type { ExecutionContext } from 'ava'
import { stage } from './_shared-stage.ts'
import { NEEDS, test as it } from './_stage.ts'
import { TASKS_ON_ALL_NODES, unguessable } from './_unguessable.ts'

/** Runs a program that has to succeed, and resolves with its output. */
async function run(t: ExecutionContext, program: string, ...flags: string[]): Promise<string> {
  const { code, stdout, stderr } = await stage.swarm(stage.requester, ...stage.program(program, flags, { ray: true }))
  t.is(code, 0, stdout + stderr)
  return stdout
}

it(`${NEEDS} two providers start Ray at the program's ray.init, which sees both`, async (t) => {
  t.regex(await run(t, TASKS_ON_ALL_NODES, '--nodes', '2', '--per-node'), /started before: False\n.*nodes: 2$/ms)
})

it(`${NEEDS} a task gets its runtime environment on each provider, whose agent for that starts on demand`, async (t) => {
  const program = `
import os, ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
ray.init()
read = ray.remote(runtime_env={"env_vars": {"WORD": "set"}})(lambda: os.environ["WORD"])
print("words:", *ray.get([read.options(scheduling_strategy=On(node["NodeID"], False)).remote() for node in ray.nodes()]))
`
  t.regex(await run(t, program, '--nodes', '2'), /words: set set$/m)
})

it(`${NEEDS} Ray starts with its object store on disk if the program has filled /dev/shm`, async (t) => {
  const program = unguessable(`
import os, shutil
with open("/dev/shm/batches", "wb") as file:
    os.posix_fallocate(file.fileno(), 0, shutil.disk_usage("/dev/shm").free - 2**20)
import ray
print("bytes:", ray.get(ray.remote(lambda data: len(data)).remote(ray.put(bytes(20_000_000)))))
`)
  t.regex(await run(t, program), /bytes: 20000000$/m)
})

it(`${NEEDS} any rank can start the cluster, also with a command of Ray in a child process`, async (t) => {
  const program = unguessable(`
import os, subprocess
if os.environ["SWARM_NODE_RANK"] == "1":
    subprocess.run(["ray", "health-check"], check=True)
    import ray
    print("answer:", ray.get(ray.remote(lambda: 42).remote()), "from", len(ray.nodes()))
`)
  t.regex(await run(t, program, '--nodes', '2', '--per-node'), /answer: 42 from 2$/m)
})

it(`${NEEDS} on one provider, a Python without Swarm's hooks starts Ray by connecting to it`, async (t) => {
  const program = unguessable(`
import os, subprocess, sys
env = {name: value for name, value in os.environ.items() if not name.startswith("SWARM_")}
task = "import ray; print('answer:', ray.get(ray.remote(lambda: 42).remote()))"
subprocess.run([sys.executable, "-c", task], env=env, check=True)
`)
  t.regex(await run(t, program), /answer: 42$/m)
})

it(`${NEEDS} on two providers, a Python without Swarm's hooks finds the whole cluster`, async (t) => {
  const program = unguessable(`
import os, subprocess, sys
env = {name: value for name, value in os.environ.items() if not name.startswith("SWARM_")}
subprocess.run([sys.executable, "-c", "import ray; ray.init(); print('nodes:', len(ray.nodes()))"], env=env, check=True)
`)
  t.regex(await run(t, program, '--nodes', '2'), /nodes: 2$/m)
})

it(`${NEEDS} each attempt of a restartable job begins without Ray, and gets its own cluster`, async (t) => {
  const { requester } = stage
  const program = `
import contextlib, os, time
with contextlib.suppress(SystemExit):
    ${TASKS_ON_ALL_NODES}
if os.environ["SWARM_NUM_NODES"] == "2":
    print("waiting", flush=True)
    time.sleep(600)
`
  const flags = ['--nodes', '2', '--min-nodes', '1', '--per-node']
  const running = stage.start(requester, stage.program(program, flags, { ray: true }))
  await running.waitFor('stdout', /nodes: 2/)
  await stage.testnet.stop(stage.providers[1]!)
  const { code, stdout, stderr } = await running.ended
  t.is(code, 0, stdout + stderr)
  t.regex(stdout, /started before: False\n.*nodes: 2\n.*started before: False\n.*nodes: 1$/ms)
})

it(`${NEEDS} a job whose workers can be replaced has Ray from the beginning`, async (t) => {
  const program = 'import os; print("started:", os.path.exists(os.environ["SWARM_OUTPUT"] + "/../t/session_latest"))'
  t.regex(await run(t, program, '--nodes', '2', '--min-nodes', '1'), /started: True$/m)
})

it(`${NEEDS} swarm job exec starts Ray in a running job`, async (t) => {
  const { requester } = stage
  const job = await stage.submit(requester, 'import time; print("here"); time.sleep(600)', { ray: true })
  await stage.waitForProgram(requester, job)
  // On busy cores, the dashboard can take longer to start than Ray's default of 30 s.
  const command = ['ray', 'list', 'nodes', '--timeout', '180']
  const { code, stdout, stderr } = await stage.swarm(requester, 'job', 'exec', job, '--', ...command)
  t.is(code, 0, stdout + stderr)
  t.regex(stdout, /ALIVE/)
})

it(`${NEEDS} a Ray that fails to start on any member ends the job, even if the program would go on without it`, async (t) => {
  const program = unguessable(`
import os, socket, time
first = (os.environ["MASTER_ADDR"], int(os.environ["MASTER_PORT"]))
if os.environ["SWARM_NODE_RANK"] == "1":
    # Ray cannot make its directory here.
    os.rename("/ray/t", "/ray/moved")
    open("/ray/t", "w").close()
    while (connection := socket.socket()).connect_ex(first) != 0:
        time.sleep(0.05)
    connection.recv(1)
    raise SystemExit
connection = socket.create_server(first).accept()
try:
    import ray
    ray.init()
except Exception:
    pass
print("went on")
`)
  const { requester } = stage
  const job = await stage.submit(requester, program, { ray: true, nodes: 2, needs: { perNode: true } })
  const { outcome } = await stage.waitForEnd(requester, job)
  t.is(outcome?.cause, 'runtime-failed', JSON.stringify(outcome))
  t.regex(outcome?.detail ?? '', /the Ray node exited/)
})
