/** Ray and programs in a lease size themselves by what was leased, and not by the host. */
import { readFile } from 'node:fs/promises'
import test, { type ExecutionContext } from 'ava'
import { HEAD, TestCluster, unavailableReason } from './_cluster.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = reason === '' ? '' : ` [needs ${reason}]`

/** Takes memory slowly enough for Ray to notice in time, and less of it each time. */
const GROWING = `
import os, ray, time
ray.init()

@ray.remote(max_retries=1)
def grow():
    path = os.environ["SWARM_OUTPUT"] + "/tries"
    with open(path, "a") as file:
        file.write("x")
    held = []
    for _ in range(300 if os.path.getsize(path) < 2 else 3):
        held.append(bytearray(5_000_000))
        time.sleep(0.05)
    return os.path.getsize(path)

os.makedirs(os.environ["SWARM_OUTPUT"], exist_ok=True)
print("tries", ray.get(grow.remote()))
`

const MANY = `
import os, ray
ray.init()

@ray.remote(num_cpus=1)
class Worker:
    def threads(self):
        return len(os.listdir("/proc/self/task"))

workers = [Worker.remote() for _ in range(16)]
print("cores", int(ray.cluster_resources()["CPU"]), "for programs", os.environ["OMP_NUM_THREADS"])
print("threads", max(ray.get([worker.threads.remote() for worker in workers])))
`

/** Runs a program on a lease of its own, and returns what it wrote. */
async function run(t: ExecutionContext, program: string, memoryMib: number, cpus: number): Promise<string> {
  const made = await TestCluster.create()
  t.teardown(async () => await made.remove())
  await made.prepare(1, { 'program.py': program }, memoryMib, cpus)
  await made.start()
  const [member] = made.members
  if (member === undefined) throw new Error('no member')
  const logFile = member.log('program.log')
  const argv = ['python', 'program.py']
  const driver = await member.ray.startDriver({ argv, env: {}, headAddress: HEAD, logFile })
  const exit = await driver.exited
  const log = await readFile(logFile, 'utf8')
  t.is(exit.code, 0, log)
  return log
}

real(`a task that runs out of the lease's memory is tried again by Ray${NEEDS}`, async (t) => {
  t.regex(await run(t, GROWING, 900, 2), /tries 2/)
})

real(`on a lease of 128 cores Ray starts, and 16 workers run${NEEDS}`, async (t) => {
  const log = await run(t, MANY, 6000, 128)
  t.regex(log, /cores 128 for programs 128/)
  t.log(/threads \d+/.exec(log)?.[0])
})
