/** Tests when a process group stops its program (`_swarm_ray/groups.py`), with a stand-in for torch and a real watch. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { Feature } from '../../protocol/fit/features.ts'
import { EndCause } from '../../protocol/messages/messages.ts'
import { hasSeparateGroups } from '../jobs/connected.ts'
import { GroupWatch } from '../lease/work/group-watch.ts'
import { rankVariables } from '../lease/work/rank-variables.ts'
import { ActivityReader } from '../machine/privileged/host/activity.ts'

const PACKAGE = import.meta.dirname
const STEP = 'import torch; [hook() for hook in torch.optim.optimizer.hooks]'
const FILES = {
  'torch/__init__.py': 'import torch.distributed, torch.optim.optimizer',
  'torch/distributed/__init__.py': 'from .distributed_c10d import *',
  'torch/distributed/distributed_c10d.py': `
class group: WORLD = None
class Group: pass
def init_process_group(): group.WORLD = Group()
def is_available(): return True
def is_initialized(): return group.WORLD is not None`,
  'torch/optim/optimizer.py': 'hooks = []\nregister_optimizer_step_pre_hook = hooks.append',
  'lightning/trainer.py': `def fit(): ${STEP}`,
  'accelerate/optimizer.py': `def step(): ${STEP}`,
  'mpi4py/MPI.py': '',
  'required.py': 'from mpi4py import MPI',
  'optional.py': 'try: from mpi4py import MPI\nexcept ImportError: pass',
  'site-packages/library.py': 'from mpi4py import MPI'
}
const JOIN = 'import torch; torch.distributed.init_process_group()'
const LIGHTNING = 'from lightning.trainer import fit; fit()'
const ACCELERATE = 'from accelerate.optimizer import step; step()'
const TOTAL = { SWARM_NODE_GPUS: '4,2' }
const MPI = { SWARM_MPI_HOSTS: '100.64.0.1,100.64.0.2' }
const slurmStep = (nodes: string) => ({ SLURM_JOB_NUM_NODES: '2', SLURM_STEP_NUM_NODES: nodes })

interface Member {
  env?: Record<string, string>
  /** The port of its connection to the other member. */
  port?: number
  features?: string[]
  isUnreadable?: boolean
}

/** Runs a program as the first of two members. */
async function run(t: ExecutionContext, program: string, member: Member = {}) {
  const { env = {}, port = 20_081, features = [Feature.strict], isUnreadable = false } = member
  const folder = await mkdtemp(join(tmpdir(), 'swarm-groups-'))
  t.teardown(async () => await rm(folder, { recursive: true }))
  for (const [file, text] of Object.entries(FILES)) {
    await mkdir(dirname(join(folder, file)), { recursive: true })
    await writeFile(join(folder, file), text)
  }
  const watch = new GroupWatch({
    self: 'a',
    info: () => ({ isPerNode: true, features }),
    env: async () => env,
    activity: async () => (isUnreadable ? await Promise.reject(new Error('unreadable')) : { sockets: [] }),
    network: {
      members: ['a', 'b'].map((peer, rank) => ({ peer, rank })),
      connections: () => [{ peer: 'b', ports: [40_000, port] }]
    }
  })
  await using server = createServer((request, response) => void watch.route.handle(request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const variables = {
    PATH: process.env['PATH'],
    PYTHONPATH: [folder, join(folder, 'site-packages'), PACKAGE, join(PACKAGE, '_swarm_startup')].join(':'),
    PYTHONDONTWRITEBYTECODE: '1',
    SWARM_IN_PROGRAM: '1',
    SWARM_STEP_TIMES: '0',
    SWARM_API: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    ...rankVariables({ rank: 0, gpus: 0, addresses: ['100.64.0.1', '100.64.0.2'], env }),
    ...env
  }
  const { exitCode, lastLines } = await watch.during(async () => {
    const succeeded = { cause: EndCause.succeeded, exitCode: 0, signal: '', peer: 'a', detail: '', lastLines: [] }
    return await promisify(execFile)('python3', ['-c', program], { env: variables }).then(
      ({ stderr }) => ({ ...succeeded, lastLines: [stderr] }),
      (error: Error) => ({ ...succeeded, cause: EndCause.failed, exitCode: 1, lastLines: [error.message] })
    )
  })
  const isSeparate = hasSeparateGroups([{ observed: watch.observed }, {}])
  return { exitCode, isSeparate, error: lastLines.join('') }
}

for (const [what, program, member, exitCode, isSeparate] of [
  ['a training alone stops', `${JOIN}; ${STEP}`, {}, 125, true],
  ['a group that does not train is only reported', JOIN, {}, 0, true],
  ['so is a training that is not strict', `${JOIN}; ${STEP}`, { features: [] as string[] }, 0, true],
  ['a connected training goes on', `${JOIN}; ${STEP}`, { port: 20_050 }, 0, false],
  ['so does a training without a group', STEP, {}, 0, false],
  ['so does an independent one', `${JOIN}; ${STEP}`, { env: { WORLD_SIZE: '1' } }, 0, false],
  ['so does one whose sockets are unknown', `${JOIN}; ${STEP}`, { isUnreadable: true }, 0, false],
  ['a group stops a training that has begun without one', `${STEP}; ${JOIN}; ${STEP}`, {}, 125, true],
  ["Ray's own connections do not count", `${JOIN}; ${STEP}`, { port: 20_001 }, 125, true],
  ['a program that exits before its group is right', `import torch; exit(); ${JOIN}`, {}, 0, false],
  ['a Slurm step on all nodes must connect them', `${JOIN}; ${STEP}`, { env: slurmStep('2') }, 125, true],
  ['a Slurm step on one node need not', `${JOIN}; ${STEP}`, { env: slurmStep('1') }, 0, false],
  ['a total stops a training without a group', STEP, { env: TOTAL }, 1, false],
  ['but not an independent one', STEP, { env: { ...TOTAL, WORLD_SIZE: '1' } }, 0, false],
  ['a program that needs mpi4py stops without mpirun', 'import required', { env: MPI }, 125, true],
  ['an optional import of mpi4py starts no world', 'import optional', { env: MPI }, 0, false],
  ["nor does a library's", 'import library', { env: MPI }, 0, false]
] as const)
  test(what, async (t) => t.like(await run(t, program, member), { exitCode, isSeparate }))

for (const [what, program, member, exitCode, advice] of [
  ['Lightning without a group stops', LIGHTNING, {}, 125, 'num_nodes'],
  ['so does Accelerate', ACCELERATE, {}, 125, 'torchrun'],
  ['a job that is not strict is only warned', LIGHTNING, { features: [] as string[] }, 0, 'num_nodes'],
  [
    'a program that only imports them goes on',
    `import accelerate.optimizer, lightning.trainer; ${STEP}`,
    {},
    0,
    undefined
  ],
  ['so does Lightning with a group', `${JOIN}; ${LIGHTNING}`, { port: 20_050 }, 0, undefined],
  ['so does independent Lightning', LIGHTNING, { env: { WORLD_SIZE: '1' } }, 0, undefined]
] as const)
  test(`separate models: ${what}`, async (t) => {
    const { error, ...ended } = await run(t, program, member)
    t.like(ended, { exitCode })
    t.is(/^swarm: each provider trains a separate model.*`(num_nodes|torchrun)`/m.exec(error)?.[1], advice)
  })

test('from outside, a group counts unless its Slurm step has asked for fewer nodes', async (t) => {
  const program = "open('/proc/self/comm', 'w').write('gloo_tcp_loop'); print(flush=True); input()"
  for (const [nodes, expected] of Object.entries({ 1: undefined, 2: 'started' })) {
    const env = { PATH: process.env['PATH'], SWARM_NODE_RANK: '0', ...slurmStep(nodes) }
    const task = execFile('python3', ['-c', program], { env })
    t.teardown(() => void task.kill())
    await once(task.stdout!, 'data')
    const { group } = await new ActivityReader().read([task.pid!], undefined)
    t.is<unknown, unknown>(group, expected)
  }
})

test('members are connected through others, whichever end has seen it, and a silent one proves nothing', (t) => {
  const member = (...reached: number[]) => ({ observed: { hasGroup: true, isConfined: false, reached } })
  t.false(hasSeparateGroups([member(), member(2), member(0)]))
  t.true(hasSeparateGroups([member(1), member(0), member(3), member(2)]))
  t.false(hasSeparateGroups([member(), undefined]))
})

test('a hook that only observes cannot fail the program, and a required one stops it with the cause', async (t) => {
  // The stand-in has no store, and lacks what `--sync` patches.
  t.like(await run(t, JOIN, { port: 20_050, env: { GROUP_WORLD_SIZE: '2' } }), { exitCode: 0 })
  const { exitCode, error } = await run(t, 'try: import torch\nexcept Exception: pass', {
    env: { SWARM_SYNC: 'local' }
  })
  t.is(exitCode, 1)
  t.regex(error, /swarm: cannot adapt torch to this job: \w+Error/)
})
