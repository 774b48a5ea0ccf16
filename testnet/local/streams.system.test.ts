/** Jobs whose members use streams. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { JobNetwork } from '../../node/jobs/job.ts'
import { DOWNLOAD_MS, downloadWheels, indexOf } from '../../node/lease/environment/_downloads.ts'
import { keptEnvironments } from '../../node/lease/environment/_kept.ts'
import { runIn } from '../../node/machine/privileged/host/command.ts'
import { usedCandidate } from '../../node/network/paths/view.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

/** The version of the examples. */
const TORCH = 'torch==2.13.0'
const RANKS = ['--per-node', '--ray', 'none']

/** Each rank sends 8 MB to the next one, which answers after the half-close with the sender's address and a digest. */
const RING = `
import hashlib, os, socket, threading, time
from _swarm_timing.sent import SentBytes
sent = SentBytes()
before = sent.read()
rank, hosts = int(os.environ['SWARM_NODE_RANK']), os.environ['SWARM_NODE_IPS'].split(',')
digest = lambda host, data: host.encode() + hashlib.sha256(data).digest()
def serve():
    link, (host, _) = socket.create_server(('', 19000)).accept()
    with link: link.sendall(digest(host, link.makefile('rb').read()))
time.sleep(rank)
threading.Thread(target=serve).start()
for _ in range(600):
    try: link = socket.create_connection((hosts[(rank + 1) % len(hosts)], 19000)); break
    except ConnectionRefusedError: time.sleep(0.1)
data = os.urandom(8_000_000)
link.sendall(data)
link.shutdown(socket.SHUT_WR)
assert link.makefile('rb').read() == digest(hosts[rank], data)
assert sent.read() - before >= len(data)
`

const RAY = `
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
ray.init()
@ray.remote(num_cpus=0)
def grow(data): return data + bytes(4_000_000)
data = b''
for node in ray.nodes(): data = grow.options(scheduling_strategy=On(node['NodeID'], False)).remote(data)
assert len(ray.get(data)) == 12_000_000
`

const GLOO = `
import os, torch, torch.distributed as dist
if 'TORCHELASTIC_RUN_ID' not in os.environ: os.execvp('torchrun', ['torchrun', 'main.py'])
dist.init_process_group('gloo')
for _ in range(3):
    values = torch.full((1_000_000,), dist.get_rank() + 1.0)
    dist.all_reduce(values)
    assert (values == sum(range(int(os.environ['SWARM_NUM_NODES']) + 1))).all()
dist.destroy_process_group()
`

async function up(
  t: ExecutionContext,
  options: Omit<Parameters<typeof Stage.up>[0], 'requesters'>,
  packages = indexOf('')
): Promise<Stage> {
  const stage = await Stage.up({
    requesters: 1,
    seed: 61,
    memoryMib: 1500,
    ...options,
    env: (...node) => ({ ...packages, ...options.env?.(...node) })
  })
  t.teardown(() => stage.down())
  return stage
}

/** Runs a program on all providers. Returns how many directions took which way. */
async function run(t: ExecutionContext, stage: Stage, program: string, flags: string[] = []) {
  const dir = stage.folder(program)
  if (program === GLOO) writeFileSync(join(dir, 'requirements.txt'), TORCH)
  const places = ['--nodes', String(stage.providers.length), '--working-dir', dir, '--output', stage.output()]
  const running = stage.start(stage.requester, ['run', ...flags, ...places, '--', 'python', 'main.py'])
  const { code, stdout, stderr } = await running.ended
  t.is(code, 0, stdout + stderr)
  const shown = await stage.swarm(stage.requester, 'job', 'show', await running.job(), '--network', '--json')
  const ways: Record<string, number> = {}
  for (const { pair } of (JSON.parse(shown.stdout) as { network: JobNetwork }).network.paths) {
    const way = pair.streams === 'libp2p' ? `libp2p ${usedCandidate(pair)?.kind}` : (pair.streams ?? 'wireguard')
    ways[way] = (ways[way] ?? 0) + 1
  }
  return ways
}

const MIXED = {
  providers: 3,
  env: (index: number) => ({ SWARM_MESH: index === 0 ? 'streams' : 'auto', SWARM_RELAY_MBPS: '0' })
}
const BLOCKED = { providers: 2, homes: { nat: 'blocked', meetingPoints: 1 } } as const

it(`${NEEDS} streams and WireGuard share a job, and streams take over where WireGuard finds no path`, async (t) => {
  const stage = await up(t, MIXED)
  t.deepEqual(await run(t, stage, RAY), { tls: 4, wireguard: 2 })
  const silence = 'table inet silent {\nchain out { type filter hook output priority 0; meta l4proto udp drop; }\n}\n'
  await runIn(`/run/netns/${stage.testnet.node(2).namespace}`, ['nft', '-f', '-'], silence)
  t.deepEqual(await run(t, stage, RING, RANKS), { tls: 6 })
  await runIn(`/run/netns/${stage.testnet.node(2).namespace}`, ['nft', 'delete', 'table', 'inet', 'silent'])
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} providers behind NATs that block UDP share a job through a relay`, async (t) => {
  const stage = await up(t, BLOCKED)
  t.deepEqual(await run(t, stage, RING, RANKS), { 'libp2p relay': 2 })
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} without streams, a job whose providers cannot be joined names UDP`, async (t) => {
  const stage = await up(t, { ...BLOCKED, env: () => ({ SWARM_MESH: 'wireguard' }) })
  const { code, stderr } = await stage.swarm(stage.requester, ...stage.program('', ['--nodes', '2']))
  t.is(code, 121, stderr)
  t.regex(stderr, /connection: cannot connect to the other providers/)
})

it(`${NEEDS} torchrun and Gloo over streams and WireGuard`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const stage = await up(t, MIXED, await keptEnvironments('streams', await downloadWheels(TORCH)))
  t.deepEqual(await run(t, stage, GLOO, RANKS), { tls: 4, wireguard: 2 })
})

it(`${NEEDS} torchrun and Gloo through a relay`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const stage = await up(t, BLOCKED, await keptEnvironments('streams', await downloadWheels(TORCH)))
  t.deepEqual(await run(t, stage, GLOO, RANKS), { 'libp2p relay': 2 })
})
