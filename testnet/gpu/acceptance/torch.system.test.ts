/** torch through real nodes: on a GPU if this machine has one, and otherwise on the CUDA mock. */
import { cp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { downloadWheels, indexOf } from '../../../node/lease/environment/_downloads.ts'
import { LEVEL_NAMES, type LevelName, LEVELS } from '../../../node/machine/privileged/isolation.ts'
import { run } from '../../rootless/command.ts'
import type { TestMachine } from '../../rootless/machine.ts'
import type { Site } from '../../rootless/site.ts'
import { addMockToJob, buildMockCuda, type MockCuda, whyNoMockCuda } from '../cuda/mock.ts'
import { GPU_FLAGS, HAS_GPU, providerSettings, test } from './_providers.ts'

const JOB = join(import.meta.dirname, 'job')
const REQUIREMENTS = 'requirements.txt'
const WHERE = HAS_GPU ? 'real GPU:' : 'CUDA mock:'
const NEEDS = HAS_GPU ? '' : await whyNoMockCuda()
const TWO_NODES = ['--nodes', '2', '--per-node']

/** The kernel is asked and not Swarm, so that a broken sandbox fails instead of being skipped. */
async function needs(what: string, probe: string): Promise<string> {
  return (await run(['sh', '-c', probe], 60_000)).code === 0 ? '' : `needs ${what}`
}

const SANDBOX_NEEDS: Record<LevelName, string> = {
  full: await needs('namespaces', 'unshare -mnpf --mount-proc true'),
  userns: await needs(
    'namespaces, also for users',
    'unshare -m setpriv --reuid=65534 --regid=65534 --clear-groups unshare -rmnpf --mount-proc true'
  ),
  process: ''
}

async function torchWheels(): Promise<string> {
  return await downloadWheels(await readFile(join(JOB, REQUIREMENTS), 'utf8'))
}

let mock: MockCuda | undefined

async function deviceFlags(project: string): Promise<string[]> {
  if (HAS_GPU) return [...GPU_FLAGS, '--ray', 'none', '--requirements', REQUIREMENTS]
  mock ??= await buildMockCuda()
  return addMockToJob({ ...mock, requirements: REQUIREMENTS }, project)
}

/** Runs a program of `job/`, and returns the log and each rank's result. */
async function runJob<T>(
  t: ExecutionContext,
  from: TestMachine,
  ...args: string[]
): Promise<{ log: string; ranks: T[] }> {
  const { project } = from.place
  await cp(JOB, project, { recursive: true })
  const flags = [...(await deviceFlags(project)), '--max-time', '15m']
  const { code, stdout, stderr } = await from.swarm('run', '-y', ...flags, ...args)
  const log = stdout + stderr
  t.is(code, 0, log)
  const results = stdout.match(/(?<=result )\{.*\}/g) ?? []
  t.log(results[0])
  const ranks = results.map((text) => JSON.parse(text) as T)
  for (const rank of ranks) t.like(rank, { isMock: !HAS_GPU })
  return { log, ranks }
}

/** Each job gets new providers: on a shared GPU, each takes the other's job for its owner's, and stops bidding for a while. */
async function runOnTwo<T>(
  t: ExecutionContext,
  site: Site,
  name: string,
  ...args: string[]
): ReturnType<typeof runJob<T>> {
  const index = indexOf(await torchWheels())
  const start = async (at: 0 | 1): Promise<TestMachine> =>
    await (await site.root(`${name}-${at}`, { env: { ...index, ...providerSettings(at) } })).start()
  const first = await start(0)
  const second = await start(1)
  await second.invite(first)
  const job = await runJob<T>(t, first, ...TWO_NODES, ...args)
  await Promise.all([first.ok('stop', '--force'), second.ok('stop', '--force')])
  t.is(job.ranks.length, 2, job.log)
  return job
}

async function providerAt(level: LevelName, site: Site): Promise<TestMachine> {
  const wheels = await torchWheels()
  // `auto` gives the full sandbox also without WireGuard.
  const env = { ...providerSettings(0), SWARM_SANDBOX: level === 'full' ? 'auto' : level }
  if (level !== 'userns') return await site.root(level, { env: { ...env, ...indexOf(wheels) } })
  // Another user cannot read root's cache.
  await cp(wheels, site.shared, { recursive: true })
  return await site.user(level, { env: { ...env, ...indexOf(site.shared) } })
}

for (const level of LEVEL_NAMES)
  test(
    `${WHERE} torch computes the CPU's gradient in the ${level} sandbox`,
    NEEDS || SANDBOX_NEEDS[level],
    async (t, site) => {
      const provider = await (await providerAt(level, site)).start()
      t.regex(await provider.ok('status'), new RegExp(`^sandbox +${LEVELS[level].title}`, 'm'))
      const { ranks } = await runJob<{ error: number }>(t, provider, '--', 'python', 'gradient.py')
      t.like(ranks, [{ gpus: 1 }])
      // Convolutions use TF32, which has three decimal digits.
      t.true(ranks.every(({ error }) => error < 0.01))
    }
  )

test(`${WHERE} a program that backups pause keeps computing correctly`, NEEDS, async (t, site) => {
  const provider = await (await providerAt('full', site)).start()
  const { ranks } = await runJob(t, provider, '--min-nodes', '1', '--', 'python', 'paused.py')
  t.like(ranks, [{ wasPaused: true, wrong: 0 }])
})

test(`${WHERE} the backend nccl all-reduces between two providers`, NEEDS, async (t, site) => {
  const { log, ranks } = await runOnTwo(t, site, 'sum', '--env', 'NCCL_DEBUG=INFO', '--', 'torchrun', 'all_reduce.py')
  t.like(ranks, [{ wrong: 0 }, { wrong: 0 }])
  if (HAS_GPU) t.regex(log, /via NET\/Socket/)
})

test(`${WHERE} both --sync modes learn the weights that plain DDP learns`, NEEDS, async (t, site) => {
  const train = async (name: string, ...flags: string[]): Promise<{ log: string; weights: number[] }> => {
    const { log, ranks } = await runOnTwo<{ weights: number[] }>(t, site, name, ...flags, '--', 'torchrun', 'fit.py')
    const [first = [], second] = ranks.map(({ weights }) => weights)
    t.deepEqual(second, first, `${name}: the ranks have different weights`)
    return { log, weights: first.map((weight) => Number(weight.toFixed(1))) }
  }
  const plain = await train('ddp')
  t.deepEqual(plain.weights, [1, 2, 3, 4, 5, 6, 7, 8])
  for (const mode of ['compressed', 'local']) {
    // A fixed number of steps per round makes the result independent of timing.
    const { log, weights } = await train(mode, '--sync', mode, '--env', 'SWARM_SYNC_STEPS=4')
    t.regex(log, new RegExp(`swarm: --sync ${mode}:`))
    t.deepEqual(weights, plain.weights, mode)
  }
})
