/** Programs that were written for a machine of their own run in a lease, and behave there as they do at home. */
import { execFileSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import test from 'ava'
import { HEAD, TestCluster, unavailableReason } from './_cluster.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = reason === '' ? '' : ` [needs ${reason}]`

/**
 * Cancels tasks that sleep. Without `force`, Ray interrupts Python, and Python notices it after the sleep that has begun.
 */
const PROGRAM = `
import os, time
import ray

ray.init(num_cpus=8)
print("tasks run:", ray.get(ray.remote(lambda: "yes").remote()))
ray.shutdown()
ray.init(address="127.0.0.1:6379")

@ray.remote(max_retries=0)
def sleep(path, naps, seconds):
    open(path, "w").close()
    for _ in range(naps):
        time.sleep(seconds)

for name, naps, seconds, force in (("short", 6000, 0.1, False), ("long", 1, 600, True)):
    path = os.environ["SWARM_OUTPUT"] + "/" + name
    ref = sleep.remote(path, naps, seconds)
    while not os.path.exists(path):
        time.sleep(0.05)
    ray.cancel(ref, force=force)
    try:
        ray.get(ref, timeout=100)
    except ray.exceptions.TaskCancelledError:
        print(name, "cancelled")
`

real(
  `ray.init with a size or an address of this machine uses the lease, and tasks can be cancelled${NEEDS}`,
  async (t) => {
    const made = await TestCluster.create()
    t.teardown(async () => await made.remove())
    await made.prepare(1, { 'program.py': PROGRAM })
    await made.start()
    const [member] = made.members
    if (member === undefined) return t.fail()
    const logFile = member.log('program.log')
    const argv = ['python', 'program.py']
    const driver = await member.ray.startDriver({ argv, env: {}, headAddress: HEAD, logFile })
    const { code } = await driver.exited
    const log = await readFile(logFile, 'utf8')
    t.is(code, 0, log)
    for (const line of [
      'swarm: ray.init(num_cpus=8) has no effect: the job uses its leased resources, 2 CPUs and 0 GPUs.',
      'tasks run: yes',
      "swarm: no Ray cluster at 127.0.0.1:6379. Using the job's cluster, which `ray.init()` finds automatically.",
      'short cancelled',
      'long cancelled'
    ])
      t.true(log.includes(`${line}\n`), `${line}\n${log}`)
  }
)

/** To `ray stop`, any process named raylet is Ray's. This one is cheaper than a second cluster. */
const STOPPING = `
import shutil, subprocess
import ray

own = subprocess.Popen([shutil.copy("/bin/sh", "/ray/raylet"), "-c", "read line"], stdin=subprocess.PIPE)
subprocess.run(["ray", "stop", "--force"], check=True)
assert own.wait(100) == -9

@ray.remote
def train():
    subprocess.run(["ray", "stop"], check=True)
    for name in ("model.pt", "edited.txt", "both.txt"):
        with open(name, "w") as file:
            file.write("task")

with open("both.txt", "w") as file:
    file.write("main")
ray.init(runtime_env={"working_dir": "."})
ray.get(train.remote())
`

real(`ray stop spares the job's cluster, and tasks in a working_dir return their files${NEEDS}`, async (t) => {
  const made = await TestCluster.create()
  t.teardown(async () => await made.remove())
  await made.prepare(1, { 'program.py': STOPPING, 'edited.txt': 'sent' })
  await made.start()
  const [member] = made.members
  if (member === undefined) return t.fail()
  const logFile = member.log('program.log')
  const driver = await member.ray.startDriver({ argv: ['python', 'program.py'], env: {}, headAddress: HEAD, logFile })
  t.is((await driver.exited).code, 0, await readFile(logFile, 'utf8'))
  const file = member.log('output.tar')
  await member.ray.packOutput({ file, maxBytes: 1 << 20 })
  const tar = (mode: string, ...names: string[]): string => execFileSync('tar', [mode, file, ...names]).toString()
  const names = tar('-tf')
    .split('\n')
    .filter((name) => name.includes('.'))
  t.deepEqual(Object.fromEntries(names.map((name) => [name, tar('-xOf', name)])), {
    'both.txt': 'main',
    'edited.txt': 'task',
    'model.pt': 'task',
    'ray/both.txt': 'task'
  })
})
