/** A node double with one ended job, for tests of commands. */
import type { ExecutionContext } from 'ava'
import { GPU, JOB, OTHER, SELF } from '../http/_samples.ts'
import { type Ended, makePlace, serveDouble, swarm } from './_harness.ts'
import { swarmVersion } from '../../core/installation.ts'

const MEMBER = {
  peer: OTHER,
  name: 'bob',
  index: 1,
  region: 'eu',
  roles: ['head' as const, 'driver' as const],
  units: [GPU],
  priceMicroPerGpuHour: 250_000,
  epoch: 7
}
export const DONE = { cause: 'succeeded' as const, exitCode: 0, signal: '', peer: OTHER, detail: '', lastLines: [] }
/** A receipt whose text would be a formula in a spreadsheet. */
export const RECEIPT = {
  id: 'r1',
  role: 'requester' as const,
  job: JOB,
  attempt: 1,
  epoch: 7,
  provider: OTHER,
  requester: SELF,
  units: ['claimed:0'],
  startedAt: 1000,
  endedAt: 13_000,
  unitMs: 12_000,
  signedUnitMs: 12_000,
  priceMicroPerGpuHour: 250_000,
  amountMicro: 833,
  cause: 'succeeded' as const,
  signed: 'both' as const,
  dispute: '=1+1',
  bytes: new Uint8Array([1, 2, 3, 4])
}

/** Serves a node with an ended job, its receipt, a peer and a provider. `run` calls `swarm` with this node. */
export async function setUp(t: ExecutionContext) {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  const now = Date.now()
  node.change({ phase: 'ended', members: [MEMBER], startedAt: now - 20_000, endedAt: now, outcome: DONE, nodes: 1 })
  node.push({ event: 'job:started' })
  node.appendLog('(W pid=1, ip=100.64.0.1) hi\n', true)
  node.state.spans = [{ step: 'driver', node: OTHER, startMs: 0, ms: 20_000 }]
  node.state.receipts = [RECEIPT]
  node.state.peers = [
    { peer: OTHER, addrs: [`/ip4/127.0.0.1/tcp/1/p2p/${OTHER}`], connected: true, direction: 'outbound', rttMs: 1.25 }
  ]
  const advert = {
    type: 'resourceAdvert' as const,
    seq: 1,
    name: 'bob\u001b[2J',
    region: 'eu',
    units: [GPU],
    freeUnits: 1,
    diskMib: 1,
    priceMicroPerGpuHour: 250_000,
    versions: { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' },
    addrs: [],
    ttlMs: 1,
    notes: { driver: '580.1', utilisation: '97 %' }
  }
  node.state.found = {
    providers: [{ peer: OTHER, advert, issuedAt: now, self: false }],
    seen: 3,
    matched: 1,
    unfit: [],
    failed: ['holder x did not answer']
  }
  node.state.result = {
    job: JOB,
    outcome: DONE,
    output: '/tmp/out',
    log: '/tmp/out/log.txt',
    providers: [{ peer: OTHER, name: 'bob', folder: '/tmp/out/bob', sizeBytes: 5, missing: false, reason: '' }]
  }
  const run = (...args: string[]): Promise<Ended> => swarm(args, { cwd: place.workDir, env: place.env })
  return { node, run, place }
}
