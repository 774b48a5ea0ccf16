import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { zstdDecompressSync } from 'node:zlib'
import test from 'ava'
import { Parser } from 'tar'
import { leftovers } from '../../machine/privileged/_leftovers.ts'
import { HEAD, TestCluster, unavailableReason } from './_cluster.ts'
import { TASK_OUTPUT } from './_task-output.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = reason === '' ? '' : ` [needs ${reason}]`

const PROGRAM = `
import os, sys, ray
import helper
ray.init()
${TASK_OUTPUT}
@ray.remote(num_cpus=0.5)
class Actor:
    def look(self):
        print("ahead:", "_swarm_ray.ahead" in sys.modules)
        print("hello from an actor")
        open("from-actor.txt", "w").write("written beside the program")
        return [helper.NAME, os.getcwd(), open("data.txt").read(), os.environ.get("SECRET"), "PYTHONX" in os.environ]

print("seen", ray.get(Actor.remote().look.remote()))
print("actor wrote:", open("/work/from-actor.txt").read())
wait_for_line("hello from an actor")
print("token in environment:", any(name.startswith("RAY_AUTH_TOKEN") and name != "RAY_AUTH_TOKEN_PATH" for name in os.environ))
out = os.environ["SWARM_OUTPUT"]
open(out + "/result.txt", "w").write("42")
os.makedirs(out + "/deep/er")
open(out + "/deep/er/big.bin", "wb").write(bytes(3_000_000))
os.symlink("/etc/passwd", out + "/outward")
os.symlink("result.txt", out + "/inward")
os.mkfifo(out + "/fifo")
sys.exit(3)
`

const HUNGRY = `
import ray
ray.init()

@ray.remote(max_retries=0)
def eat():
    held = []
    while True:
        held.append(bytearray(20_000_000))

ray.get(eat.remote())
`

/** The first request starts the dashboard. On a busy machine, that takes longer than Ray's default timeout. */
const DASHBOARD_TIMEOUT_S = 240

const SPREAD = `
import os, ray
ray.init()

# Each needs a whole member, since Ray may put small ones together.
@ray.remote(num_cpus=2)
class Actor:
    def where(self):
        os.makedirs(os.environ["SWARM_OUTPUT"], exist_ok=True)
        open(os.environ["SWARM_OUTPUT"] + "/here.txt", "w").write(ray.util.get_node_ip_address())
        return ray.util.get_node_ip_address()

actors = [Actor.remote() for _ in range(2)]
print("nodes", sorted(ray.get([actor.where.remote() for actor in actors])))

# These find the dashboard through the GCS, and are the first to ask for it.
from ray.job_submission import JobSubmissionClient
from ray.util.state import list_nodes
print("states", {node.state for node in list_nodes(timeout=${DASHBOARD_TIMEOUT_S})})
print("job", JobSubmissionClient().submit_job(entrypoint="true", submission_id="from-a-program"))
`

const RANK = `
import os, ray, sys
ray.init(runtime_env={"env_vars": {"WORD": "early"}} if sys.argv[1:] == ["env"] else None)
${TASK_OUTPUT}

@ray.remote
def look():
    print("a task's line")
    return os.environ.get("WORD", "nothing")

print("got", ray.get(look.remote()))
wait_for_line("a task's line")
`

/** The largest size of an output. */
const MAX_BYTES = 512 * 2 ** 20

/** Reads a packed output: the path of each entry, and its size or the target of the link. */
async function contents(file: string): Promise<Record<string, string>> {
  const entries: Record<string, string> = {}
  const parser = new Parser({
    strict: true,
    onReadEntry(entry) {
      entries[entry.path] = entry.type === 'SymbolicLink' ? `-> ${entry.linkpath}` : String(entry.size)
      entry.resume()
    }
  })
  const ended = new Promise((resolve, reject) => parser.on('end', resolve).on('error', reject))
  parser.end(zstdDecompressSync(await readFile(file)))
  await ended
  return entries
}

/** Kills the raylet from inside the sandbox, as the job could. */
async function killRaylet(made: TestCluster, name: string): Promise<void> {
  const script = 'for p in /proc/[0-9]*; do [ "$(cat $p/comm)" = raylet ] && kill -9 ${p#/proc/}; done; true'
  const logFile = join(made.folder, 'kill.log')
  await made.privileged.exec(name, {
    argv: ['/bin/sh', '-c', script],
    env: { PATH: '/usr/bin' },
    cwd: '/',
    stdout: logFile
  })
}

async function cluster(t: { teardown(fn: () => Promise<void>): void }): Promise<TestCluster> {
  const made = await TestCluster.create()
  t.teardown(async () => await made.remove())
  return made
}

real(
  `a job on one member has its exit code, log, environment, output, limits and dashboard, and leaves nothing${NEEDS}`,
  async (t) => {
    const made = await cluster(t)
    await made.prepare(1, {
      'prog.py': PROGRAM,
      'hungry.py': HUNGRY,
      'helper.py': 'NAME = "helped"',
      'data.txt': 'data'
    })
    const [member] = made.members
    if (member === undefined) return t.fail()
    const env = { SECRET: "it's $secret", PYTHONX: '1' }
    await made.start(env, { importsDataAhead: true })
    // It is another thread that notices this.
    await made.event('listening')
    t.deepEqual(made.events.map(({ type }) => type).toSorted(), ['listening', 'open', 'ready', 'started'])

    const logFile = member.log('driver.log')
    const driver = await member.ray.startDriver({
      argv: ['python', 'prog.py'],
      env,
      headAddress: HEAD,
      logFile
    })
    const exit = await driver.exited
    const log = await readFile(logFile, 'utf8')
    t.like(exit, { code: 3, signal: null, oomKilled: false, summary: 'exit code 3' }, log)
    t.true(log.includes(`seen ['helped', '/work', 'data', "it's $secret", True]`), log)
    t.true(log.includes('actor wrote: written beside the program'), 'actors and the program share the folder')
    t.true(log.includes('token in environment: False'))
    t.regex(log, /\(Actor pid=\d+\) ahead: True\n.*\(Actor pid=\d+\) hello from an actor/)
    t.true(exit.lastLines.length > 0)

    const file = join(made.folder, 'out.tar.zst')
    const packed = await member.ray.packOutput({ file, maxBytes: MAX_BYTES })
    t.is(
      packed.sha256,
      createHash('sha256')
        .update(await readFile(file))
        .digest('hex')
    )
    const { 'swarm-left-out.txt': note, outward, ...entries } = await contents(file)
    t.deepEqual(entries, {
      'deep/': '0',
      'deep/er/': '0',
      'deep/er/big.bin': '3000000',
      'from-actor.txt': '26',
      inward: '-> result.txt',
      'result.txt': '2'
    })
    t.truthy(note, 'a named pipe is listed')
    t.regex(outward ?? '', /^[1-9]/, 'a link that leads out is replaced by its content')
    await member.ray.packOutput({ file: `${file}2`, maxBytes: 2_000_000 })
    const { 'swarm-lost.txt': lost, ...rest } = await contents(`${file}2`)
    t.truthy(lost, 'a file that is too large is listed')
    t.is(rest['result.txt'], '2', 'other files are not affected')
    t.false('deep/er/big.bin' in rest)

    await t.notThrowsAsync(member.ray.openDashboard())

    const hungry = await member.ray.startDriver({
      argv: ['python', 'hungry.py'],
      env,
      headAddress: HEAD,
      logFile: member.log('hungry.log')
    })
    t.like(await hungry.exited, { oomKilled: true, summary: 'out of memory: limit 900 MiB' })

    await killRaylet(made, member.name)
    t.like(await made.event('died'), { key: member.key, part: 'raylet' })
    t.regex(await readFile(member.log('ray.log'), 'utf8'), /^raylet: .*\n(.*\n)*swarm-launcher .*died/m)
    const after = await member.ray.packOutput({ file: `${file}4`, maxBytes: MAX_BYTES })
    t.true(after.tarBytes > 3_000_000, 'output can be packed after the death of the raylet')

    await member.ray.stop()
    await t.throwsAsync(member.ray.packOutput({ file: `${file}3`, maxBytes: MAX_BYTES }), {
      code: 'ERR_RAY_NOT_PREPARED'
    })
    t.deepEqual(await leftovers({ owner: made.owner, names: [member.name], stateDir: join(made.folder, 'state') }), [])
  }
)

real(`with two members and a real mesh, the program runs on the worker and its actors on both${NEEDS}`, async (t) => {
  const made = await cluster(t)
  await made.prepare(2, { 'spread.py': SPREAD })
  await made.start()
  const [head, worker] = made.members
  if (head === undefined || worker === undefined) return t.fail()
  const logFile = worker.log('driver.log')
  const driver = await worker.ray.startDriver({
    argv: ['python', 'spread.py'],
    env: {},
    headAddress: HEAD,
    logFile
  })
  const exit = await driver.exited
  t.is(exit.code, 0, exit.lastLines.join('\n'))
  t.true((await readFile(logFile, 'utf8')).includes(`nodes ['100.64.0.2', '${HEAD}']`), exit.lastLines.join('\n'))
  const said = await readFile(logFile, 'utf8')
  t.true(said.includes("states {'ALIVE'}"), said)
  t.true(said.includes('job from-a-program'), said)
  for (const member of made.members) {
    const { file } = await member.ray.packOutput({
      file: join(member.folder, 'out.tar.zst'),
      maxBytes: MAX_BYTES
    })
    t.deepEqual(Object.keys(await contents(file)), ['here.txt'])
  }
  await Promise.all(made.members.map(({ ray }) => ray.stop()))
  t.deepEqual(
    await leftovers({
      owner: made.owner,
      names: made.members.map(({ name }) => name),
      stateDir: join(made.folder, 'state')
    }),
    []
  )
})

real(
  `a rank that is a Ray driver gets its runtime environment and its tasks' output, although Ray's helpers start later${NEEDS}`,
  async (t) => {
    const made = await cluster(t)
    await made.prepare(1, { 'rank.py': RANK })
    await made.start({}, { perNode: true })
    const [member] = made.members
    if (member === undefined) return t.fail()
    for (const [args, answer] of [
      [[], 'nothing'],
      [['env'], 'early']
    ] as const) {
      const logFile = member.log(`rank-${answer}.log`)
      const argv = ['python', 'rank.py', ...args]
      const driver = await member.ray.startDriver({ argv, env: {}, headAddress: HEAD, logFile })
      const exit = await driver.exited
      t.is(exit.code, 0, exit.lastLines.join('\n'))
      const log = await readFile(logFile, 'utf8')
      t.true(log.includes(`got ${answer}`), log)
      t.true(log.includes("a task's line"), log)
    }
  }
)

real(
  `a program that is started before Ray is up waits in ray.init, and gets the output of its tasks${NEEDS}`,
  async (t) => {
    const made = await cluster(t)
    await made.prepare(2, { 'rank.py': `print("begins", flush=True)${RANK}` })
    const [head, member] = made.members
    if (head === undefined || member === undefined) return t.fail()
    // Ray cannot come up on this member before its head has started.
    const start = { token: made.token, headAddress: HEAD, programAhead: true }
    const up = member.ray.startWorker({ ...start, provider: 'peer2', nodeIp: member.address })
    await made.event('open')
    const logFile = member.log('early.log')
    const options = { env: {}, headAddress: HEAD, logFile, waitsForRay: true }
    const driver = await member.ray.startDriver({ ...options, argv: ['python', 'rank.py'] })
    while (!(await readFile(logFile, 'utf8')).includes('begins')) await delay(20)
    t.false(made.events.some(({ type }) => type === 'started'))
    await Promise.all([up, head.ray.startHead({ ...start, provider: 'peer1' })])
    const exit = await driver.exited
    t.is(exit.code, 0, exit.lastLines.join('\n'))
    const log = await readFile(logFile, 'utf8')
    t.regex(log, /^begins\n[^]*got nothing/)
    t.true(log.includes("a task's line"), log)
    const next = await member.ray.startDriver({ ...options, argv: ['python', 'rank.py', 'env'] })
    t.is((await next.exited).code, 0)
    t.true((await readFile(logFile, 'utf8')).includes('got early'), 'its runtime environment is made')
  }
)

real(`Ray's commands in a shell script that starts before Ray see the cluster${NEEDS}`, async (t) => {
  const made = await cluster(t)
  await made.prepare(2, {})
  const [head, member] = made.members
  if (head === undefined || member === undefined) return t.fail()
  const start = { token: made.token, headAddress: HEAD, programAhead: true }
  const up = member.ray.startWorker({ ...start, provider: 'peer2', nodeIp: member.address })
  await made.event('open')
  const logFile = member.log('early.log')
  const argv = [
    'sh',
    '-c',
    `PYTHONPATH=. PYTHONPROFILEIMPORTTIME=1 ray list nodes --format json --timeout ${DASHBOARD_TIMEOUT_S}`
  ]
  const driver = await member.ray.startDriver({ env: {}, headAddress: HEAD, logFile, waitsForRay: true, argv })
  while (!/ray\.dashboard\.modules$/m.test(await readFile(logFile, 'utf8'))) await delay(20)
  await Promise.all([up, head.ray.startHead({ ...start, provider: 'peer1' })])
  const exit = await driver.exited
  t.is(exit.code, 0, exit.lastLines.join('\n'))
  t.true((await readFile(logFile, 'utf8')).includes(`"node_ip": "${member.address}"`))
})

real(`stop ends a start that is under way, and an invalid argument of Ray is reported${NEEDS}`, async (t) => {
  const made = await cluster(t)
  await made.prepare(2, {})
  const [one, two] = made.members
  if (one === undefined || two === undefined) return t.fail()
  const starting = one.ray.startHead({ token: made.token, headAddress: HEAD, provider: 'peer1' })
  const stopped = one.ray.stop()
  await t.throwsAsync(starting, { code: 'ERR_RAY_NOT_PREPARED' })
  await stopped
  const broken = two.ray.startHead({ token: made.token, headAddress: HEAD, provider: 'not a label' })
  const error = await t.throwsAsync(broken, { code: 'ERR_RAY_DIED' })
  t.regex(error?.message ?? '', /not a label/)
  t.like(await made.event('died'), { key: two.key, part: 'ray' })
  await two.ray.stop()
  await two.ray.stop()
})
