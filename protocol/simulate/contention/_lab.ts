/** A busy lab with faults, drawn from a seed. */
import { jobIdOf } from '../../job-id.ts'
import type { PeerId, Requirements } from '../../messages/messages.ts'
import { createRng, type Rng } from '../../rng.ts'
import { hash } from '../_seeds.ts'
import { NO_FAULTS } from '../network.ts'
import type { NodeExtension } from '../node.ts'
import { type RunReport, simulate } from '../run.ts'
import {
  type FaultPlan,
  gangSpec,
  type JobPlan,
  type NodePlan,
  pick,
  type Scenario,
  settingsOf,
  TERM_MS,
  unitOf
} from '../scenario.ts'

export type Trust = 'members' | 'friends'

/** This requester queues the first gang, and then sleeps until long after the others should be done. */
export const SLEEPER = 'sleeper'
export const WAKES_AT_MS = 1_800_000

const GPUS: Readonly<Record<PeerId, number>> = { p0: 4, p1: 4, p2: 2 }
/** Each comes first on her own machine, and needs the other's too. */
const OWNERS = ['p0', 'p1']
const USERS = ['r0', 'r1', 'r2']
const AWAKE = [...Object.keys(GPUS), ...USERS]
const PEERS = [...AWAKE, SLEEPER]
const CPU_UNIT = { ...unitOf('cpu:0'), model: 'cpu', vramMib: 0, memoryGb: 0 }

const SINGLE = gpuNeeds(1, 1)
const LARGEST = gpuNeeds(2, 4)
const ALL_CPUS = { gpus: undefined, packed: false, nodes: 3 }
const SHAPES: Array<Partial<Requirements>> = [
  SINGLE,
  gpuNeeds(1, 2),
  gpuNeeds(1, 4),
  gpuNeeds(2, 1),
  gpuNeeds(3, 2),
  LARGEST,
  { gpus: undefined, packed: true, cpus: 1 },
  { gpus: undefined, packed: true, cpus: 3, nodes: 2 },
  ALL_CPUS
]

export function drawLab(seed: number, trust: Trust): Scenario {
  const rng = createRng(seed).fork(trust)
  return {
    seed,
    nodes: PEERS.map((self) => drawNode(rng, self, trust)),
    jobs: drawJobs(rng),
    network: {
      dropPerMille: rng.below(50),
      duplicatePerMille: rng.below(50),
      slowPerMille: rng.below(50),
      slowMs: 2_000
    },
    faults: drawFaults(rng),
    healAtMs: WAKES_AT_MS
  }
}

/** Without faults: a job fills the owners' machines, and then each owner queues a gang for both. */
export function ownersGangs(seed: number, trust: Trust): Scenario {
  const jobs = ['r0', ...OWNERS].map((peer, index) => jobOf(peer, 'gang', 100 + 25_000 * index, 70_000, LARGEST))
  return { ...drawLab(seed, trust), jobs, network: NO_FAULTS, faults: [], healAtMs: 0 }
}

export function runLab(scenario: Scenario, trust: Trust): RunReport {
  const policy = { type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: trust === 'members' } as const
  const extension: NodeExtension = {
    start: (node) => node.input({ type: 'report', report: policy }),
    handle: () => {},
    observe: () => []
  }
  // With `faulty`, sandboxes would fail at random, so that a job could end without a start.
  return simulate(scenario.seed, {
    hash,
    faulty: false,
    scenario,
    keepLog: true,
    extend: () => ({ forNode: () => extension, finish: () => {} })
  })
}

function gpuNeeds(nodes: number, count: number): Partial<Requirements> {
  return { nodes, gpus: { models: ['a100'], minMemoryGb: 0, maxMemoryGb: 0, count } }
}

function drawNode(rng: Rng, self: PeerId, trust: Trust): NodePlan {
  const gpus = Array.from({ length: GPUS[self] ?? 0 }, (_, index) => unitOf(`${self}:${index}`))
  const friends = trust === 'friends' ? PEERS.filter((peer) => peer !== self) : []
  return {
    self,
    settings: {
      ...settingsOf(self, gpus.length > 0, [...gpus, CPU_UNIT]),
      priceMicroPerGpuHour: 0,
      maxSlots: 8,
      friends
    },
    skewMs: rng.below(20_000) - 10_000,
    driftPpm: rng.below(400) - 200
  }
}

function jobOf(requester: PeerId, trace: string, atMs: number, runMs: number, needs: Partial<Requirements>): JobPlan {
  const plain = gangSpec(1, [String(runMs), '0'])
  const spec = { ...plain, needs: { ...plain.needs, ...needs }, waitMs: 2 * WAKES_AT_MS }
  return { atMs, requester, job: jobIdOf(hash, requester, trace), trace, spec, stopAtMs: undefined, mayEndEarly: true }
}

function drawJobs(rng: Rng): JobPlan[] {
  let count = 0
  const drawJob = (requester: PeerId, atMs: number, shape: Partial<Requirements>): JobPlan => {
    const runMs = 20_000 + rng.below(40_000)
    return jobOf(requester, `job ${count++}`, atMs, runMs, { ...shape, termMs: pick(rng, [runMs + 30_000, TERM_MS]) })
  }
  return [
    ...Array.from({ length: 6 }, () => drawJob('r0', 100 + rng.below(1_000), SINGLE)),
    drawJob(SLEEPER, 5_000, LARGEST),
    ...OWNERS.map((owner) => drawJob(owner, 10_000 + rng.below(5_000), LARGEST)),
    ...[...OWNERS, 'r2'].map((peer) => drawJob(peer, 10_000 + rng.below(5_000), ALL_CPUS)),
    ...SHAPES.map((shape) => drawJob(pick(rng, USERS), 10_000 + rng.below(60_000), shape))
  ]
}

function drawFaults(rng: Rng): FaultPlan[] {
  const atMs = 10_000 + rng.below(20_000)
  const drawCrash = (): FaultPlan => ({
    type: 'crash',
    atMs: 1_000 + rng.below(240_000),
    peer: pick(rng, AWAKE),
    downMs: 500 + rng.below(20_000)
  })
  return [
    { type: 'suspend', atMs, peer: SLEEPER, forMs: WAKES_AT_MS - atMs, offlineMs: 0, countsSleep: rng.below(2) === 0 },
    ...Array.from({ length: rng.below(4) }, drawCrash)
  ]
}
