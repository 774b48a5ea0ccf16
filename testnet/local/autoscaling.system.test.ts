/** Ray jobs whose workers come and go: `--nodes MIN..MAX`, and replacements with `--min-nodes`. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { NEEDS, Stage, test } from './_stage.ts'

const PROGRAM = `
import os, pathlib, time, ray
ray.init()
workers = lambda: [node for node in ray.nodes() if node["Alive"] and "swarm_worker" in node["Resources"]]

@ray.remote(num_cpus=0, resources={"node:__internal_head__": 0.01})
class Counter:
    def get(self): return 7

@ray.remote(resources={"swarm_worker": 1}, max_retries=0)
def work(text):
    assert os.path.exists("prepared")
    pathlib.Path(os.environ["SWARM_OUTPUT"], "note.txt").write_text(text)
    with open("shared.txt", "a") as shared: shared.write(f"{text};")

@ray.remote(resources={"swarm_worker": 1}, max_retries=0)
def create(): return Counter.remote()

infeasible = work.options(num_gpus=1).remote("")
ray.get(work.remote("first"))
# The worker is idle, but an actor on the head would die with it.
counter = ray.get(create.remote())
ray.get(counter.get.remote())
time.sleep(8)
print("counter", ray.get(counter.get.remote()), "workers", len(workers()))
del counter
while workers(): time.sleep(0.2)
ray.get(work.remote("second"))
print(pathlib.Path("shared.txt").read_text())
`

const REPLACED = `
import time, ray
ray.init()
@ray.remote(resources={"swarm_worker": 1}, max_retries=-1)
def where(): return ray.get_runtime_context().get_node_id()
first = ray.get(where.remote())
print("began")
while ray.get(where.remote()) == first: time.sleep(0.2)
print("replaced")
`

test(`${NEEDS} a Ray job grows, returns a worker with its files, takes it again, and replaces a lost one`, async (t) => {
  const stage = await Stage.up({ providers: 2, requesters: 1, seed: 57 })
  t.teardown(async () => await stage.down())
  const { requester, testnet } = stage
  const flags = ['--nodes', '1..2', '--setup', 'sleep 2; touch prepared', '--env', 'SWARM_WORKER_IDLE_S=5']
  const args = stage.program(PROGRAM, flags, { ray: true })
  const growing = stage.start(requester, args)
  await growing.waitFor('stdout', /counter 7 workers 1/)
  await growing.waitFor('stderr', /its files are now in the lead's result/)
  const grown = await growing.ended
  t.is(grown.code, 0, grown.stdout + grown.stderr)
  t.regex(grown.stdout, /^first;second;$/m)
  const output = args[args.indexOf('--output') + 1] ?? ''
  const notes = globSync('**/note.txt', { cwd: output }).map((path) => readFileSync(join(output, path), 'utf8'))
  t.deepEqual(notes.toSorted(), ['first', 'second'])

  const job = await stage.submit(requester, REPLACED, { nodes: 2, ray: true, needs: { minNodes: 1 }, waitMs: 60_000 })
  const { others } = await stage.waitForProgram(requester, job)
  const log = stage.start(requester, ['job', 'logs', '--follow', job])
  await log.waitFor('stdout', /began/)
  for (const worker of others) {
    await testnet.kill(worker)
    await testnet.start(worker)
  }
  t.like(await stage.waitForEnd(requester, job), { outcome: { cause: 'succeeded' } })
  t.deepEqual((await log.ended).stdout.match(/(began|replaced)$/gm), ['began', 'replaced'])
  await stage.checkHistory(t)
})
