/**
 * A job that cannot restart rides out an outage between its members, and still ends soon if a node dies.
 * `TEST_OUTAGE_S=300` tests the full five minutes.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { WAITING } from '../local/_programs.ts'
import { TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test } from '../local/_stage.ts'
import type { TestnetOptions } from '../local/plan.ts'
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

interface Row extends Pick<TestnetOptions, 'sandbox' | 'homes' | 'env'> {
  title: string
  program: string
  offline: 'lead' | 'member'
}

const ROWS: Row[] = [
  { title: 'Ray over WireGuard', program: RAY, offline: 'lead' },
  {
    title: 'ranks over relayed WireGuard',
    program: RANKS,
    offline: 'member',
    homes: { nat: 'hard', meetingPoints: 1 }
  },
  { title: 'ranks over direct streams', program: RANKS, offline: 'member', env: () => ({ SWARM_MESH: 'streams' }) },
  {
    title: 'Ray over relayed streams',
    program: RAY,
    offline: 'lead',
    sandbox: 'process',
    homes: { nat: 'blocked', meetingPoints: 1 }
  }
]

for (const { title, program, offline, ...network } of ROWS) {
  test(`${NEEDS} ${title}: the job outlasts an outage of its ${offline}, but not a killed node`, async (t) => {
    t.timeout(OUTAGE_MS + 4 * TIMEOUT_MS)
    const stage = await Stage.up({ providers: 2, requesters: 1, ...network })
    t.teardown(() => stage.down())
    const { requester, testnet } = stage
    const start = async (text: string) => {
      const flags = ['--nodes', '2', ...(text === RANKS ? ['--per-node'] : [])]
      const run = stage.start(requester, stage.program(text, flags, { ray: text === RAY }))
      await run.waitFor('stdout', /\bready/)
      const job = await run.job()
      const { members } = await stage.view(requester, job)
      const member = members.find(({ roles }) => roles.includes('driver') === (offline === 'lead'))
      return { run, job, node: stage.byPeer(member?.peer) }
    }

    const { run, job, node } = await start(program)
    const setOnline = (isOnline: boolean): Promise<void> =>
      network.homes ? testnet.setHomeUplink(node, isOnline) : testnet.setUplink([node], isOnline)
    await setOnline(false)
    await sleep(OUTAGE_MS)
    await setOnline(true)
    const onlineMs = performance.now()
    const stop = async () =>
      run.child.exitCode !== null ||
      (await stage.swarm(requester, 'job', 'exec', job, '--', 'touch', 'stop')).code === 0 ||
      undefined
    await until('the job to be reachable', stop, TIMEOUT_MS)
    const { code, stdout, stderr } = await run.ended
    t.is(code, 0, stdout + stderr)
    t.log(`the job ended ${Math.round((performance.now() - onlineMs) / 1000)} s after the outage`)
    const log = readFileSync(join((await stage.view(requester, job)).output, 'log.txt'), 'utf8')
    t.is(log.match(/finished$/gm)?.length, program === RANKS ? 2 : 1, log)
    await stage.checkHistory(t)

    await stage.waitForProviders()
    const next = await start(WAITING)
    await testnet.kill(next.node)
    // This wait is shorter than that for a silent member.
    const { outcome } = await stage.waitForEnd(requester, next.job)
    t.is(outcome?.cause, offline === 'lead' ? 'driver-lost' : 'provider-lost')
    t.log(outcome?.detail)
  })
}
