/**
 * A job that cannot restart rides out an outage between its members, and still ends soon if a node dies.
 * `TEST_OUTAGE_S=300` tests the full five minutes.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import ava from 'ava'
import { WAITING } from '../local/_programs.ts'
import { type CommandResult, type Running, TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test } from '../local/_stage.ts'
import type { NodePlan, TestnetOptions } from '../local/plan.ts'
import { until } from '../local/process.ts'

/** The default outlasts Ray's usual health checks, and a relay's wait for a member. */
const OUTAGE_MS = 1000 * Number(process.env['TEST_OUTAGE_S'] ?? 40)

/** Both programs take steps until `stop` exists. Each check has a thread, so that all of them run into the outage. */
const COMMON = `
import itertools, os, socket, swarm, threading, time, traceback
stopped = threading.Event()
def repeat(*checks):
    def loop(check):
        for step in itertools.count(1):
            is_last = stopped.wait(1) or os.path.exists('stop')
            try: check(step)
            except BaseException: traceback.print_exc(); os._exit(1)
            if is_last: return
    for check in checks: check(0)
    threads = [threading.Thread(target=loop, args=[check]) for check in checks]
    for thread in threads: thread.start()
    print('ready', flush=True)
    for thread in threads: thread.join()
    print('finished', flush=True)
`

const RANKS = `${COMMON}
rank, master = os.environ['NODE_RANK'], (os.environ['MASTER_ADDR'], 19000)
def dial():
    for _ in range(1000):
        try: return socket.create_connection(master)
        except ConnectionRefusedError: time.sleep(0.1)
server = socket.create_server(master) if rank == '0' else None
busy, idle = [server.accept()[0] if server else dial() for _ in range(2)]
def exchange(step):
    block = step.to_bytes(4, 'big') * 2500
    busy.sendall(block)
    if received := busy.recv(len(block), socket.MSG_WAITALL): assert received == block
    else: stopped.set()
def store(step):
    swarm.storage.put(rank, str(step))
    assert int(swarm.storage.get(rank)) == step
repeat(exchange, store)
busy.shutdown(socket.SHUT_WR)
idle.sendall(b'x')
assert idle.recv(1) == b'x'
`

const RAY = `${COMMON}
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
ray.init()
here = ray.get_runtime_context().get_node_id()
[there] = [On(node['NodeID'], False) for node in ray.nodes() if node['NodeID'] != here]
@ray.remote(num_cpus=0, scheduling_strategy=there)
class Counter:
    count = -1
    def add(self):
        self.count += 1
        return self.count
@ray.remote(num_cpus=0, scheduling_strategy=there, max_retries=0)
def block(step): return bytes(200_000 + step)
counter = Counter.remote()
def actor(step): assert ray.get(counter.add.remote()) == step
def task(step): assert len(ray.get(block.remote(step))) == 200_000 + step
repeat(actor, task)
assert [node['Alive'] for node in ray.nodes()] == [True, True]
`

interface Row {
  title: string
  program: string
  offline: 'lead' | 'member'
  network?: Pick<TestnetOptions, 'sandbox' | 'homes' | 'env'>
}

const ROWS: Row[] = [
  { title: 'Ray over WireGuard', program: RAY, offline: 'lead' },
  {
    title: 'ranks over relayed WireGuard',
    program: RANKS,
    offline: 'member',
    network: { homes: { nat: 'hard', meetingPoints: 1 } }
  },
  {
    title: 'ranks over direct streams',
    program: RANKS,
    offline: 'member',
    network: { env: () => ({ SWARM_MESH: 'streams' }) }
  },
  {
    title: 'Ray over relayed streams',
    program: RAY,
    offline: 'lead',
    network: { sandbox: 'process', homes: { nat: 'blocked', meetingPoints: 1 } }
  }
]

interface Run {
  stage: Stage
  command: Running
  job: string
  /** The member that goes offline, or is killed. */
  node: NodePlan
}

interface EndedRun extends Run {
  result: CommandResult
  msAfterOutage: number
}

const stages: Stage[] = []
const endedRuns = new Map<Row, Promise<EndedRun>>()

// Each network starts during the outages of the earlier ones. An error fails only the test of its row.
ava.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(2 * ROWS.length * TIMEOUT_MS)
  for (const row of ROWS) {
    const started = startNetwork(row).then((stage) => startJob(stage, row, row.program))
    const ended = started.then((run) => rideOutOutage(row, run))
    endedRuns.set(row, ended)
    ended.catch(() => {})
    await started.catch(() => {})
  }
})
ava.after.always(async () => {
  await Promise.all(stages.map((stage) => stage.down()))
})

async function startNetwork({ network }: Row): Promise<Stage> {
  const stage = await Stage.up({ providers: 2, requesters: 1, ...network })
  stages.push(stage)
  return stage
}

async function startJob(stage: Stage, { offline }: Row, program: string): Promise<Run> {
  const flags = ['--nodes', '2', ...(program === RANKS ? ['--per-node'] : [])]
  const command = stage.start(stage.requester, stage.program(program, flags, { ray: program === RAY }))
  await command.waitFor('stdout', /\bready/)
  const job = await command.job()
  const { members } = await stage.view(stage.requester, job)
  const member = members.find(({ roles }) => roles.includes('driver') === (offline === 'lead'))
  return { stage, command, job, node: stage.byPeer(member?.peer) }
}

/** Takes the node offline for a while, and then lets the program finish. */
async function rideOutOutage({ network }: Row, run: Run): Promise<EndedRun> {
  const { stage, command, job, node } = run
  const setOnline = (isOnline: boolean): Promise<void> =>
    network?.homes ? stage.testnet.setHomeUplink(node, isOnline) : stage.testnet.setUplink([node], isOnline)
  await setOnline(false)
  await sleep(OUTAGE_MS)
  await setOnline(true)
  const onlineMs = performance.now()
  const stop = async () =>
    command.child.exitCode !== null ||
    (await stage.swarm(stage.requester, 'job', 'exec', job, '--', 'touch', 'stop')).code === 0 ||
    undefined
  await until('the job to be reachable', stop, TIMEOUT_MS)
  const result = await command.ended
  return { ...run, result, msAfterOutage: performance.now() - onlineMs }
}

for (const row of ROWS) {
  const { title, program, offline } = row
  test(`${NEEDS} ${title}: the job outlasts an outage of its ${offline}, but not a killed node`, async (t) => {
    t.timeout(OUTAGE_MS + 4 * TIMEOUT_MS)
    const { stage, job, result, msAfterOutage } = await endedRuns.get(row)!
    t.teardown(() => stage.down())
    t.is(result.code, 0, result.stdout + result.stderr)
    t.log(`the job ended ${Math.round(msAfterOutage / 1000)} s after the outage`)
    const log = readFileSync(join((await stage.view(stage.requester, job)).output, 'log.txt'), 'utf8')
    t.is(log.match(/finished$/gm)?.length, program === RANKS ? 2 : 1, log)
    await stage.checkHistory(t)

    await stage.waitForProviders()
    const next = await startJob(stage, row, WAITING)
    await stage.testnet.kill(next.node)
    // This wait is shorter than that for a silent member.
    const { outcome } = await stage.waitForEnd(stage.requester, next.job)
    t.is(outcome?.cause, offline === 'lead' ? 'driver-lost' : 'provider-lost')
    t.log(outcome?.detail)
  })
}
