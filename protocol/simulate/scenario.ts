/** Scenarios of simulated runs, drawn at random from a seed. */
import { jobIdOf } from '../job-id.ts'
import type { Contacts } from '../contacts.ts'
import type { JobSpec } from '../job-spec.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import type { Hash } from '../messages/envelope.ts'
import type { EndCause, JobId, PeerId, UnitOffer } from '../messages/messages.ts'
import { PLAIN_PROGRAM } from '../messages/messages.ts'
import type { Rng } from '../rng.ts'
import type { Faults } from './network.ts'

export interface ClusterPlan {
  /**
   * The time from the request until the provider has its GPUs. `bootMs` is the time from then until it accepts jobs.
   */
  queueMs: number
  bootMs: number
  /** How the cluster's providers differ from what the pool advertises. Default: no difference. */
  actual?: Partial<ProviderSettings>
  /** `away`: the cluster is unreachable. `quota`: it refuses to start providers. `full`: it schedules none. */
  outages?: Array<{ kind: 'away' | 'quota' | 'full'; atMs: number; forMs: number }>
  /** The times at which the cluster evicts its oldest provider. */
  evictionsAtMs?: number[]
  /** When all providers are deleted without notice. */
  vanishesAtMs?: number
}

/** A node: what it offers (nothing if it is only a requester), and the error of its clocks. */
export interface NodePlan {
  self: PeerId
  settings: ProviderSettings
  skewMs: number
  driftPpm: number
  /**
   * Whether the node leases one GPU twice (`double-leases.ts`).
   * @default false
   */
  cheats?: true
  /** Its owner's machines, friends and bans. @default none */
  contacts?: Contacts
  /** The cluster in which the node starts providers, if its settings make it a pool. */
  cluster?: ClusterPlan
  /**
   * Whether the node restarts from a snapshot of its journal.
   * @default false
   */
  usesSnapshots?: boolean
  /**
   * How long the node's programs need to save their work when they are stopped.
   * @default 0
   */
  saveMs?: number | undefined
}

/** A job. Times are in ms from the beginning of the run. */
export interface JobPlan {
  atMs: number
  requester: PeerId
  job: JobId
  trace: string
  spec: JobSpec
  stopAtMs: number | undefined
  /**
   * Peers that must learn nothing about the job (invariant I13).
   * @default none
   */
  hiddenFrom?: PeerId[]
  /**
   * Whether the job's outcome may differ from its program's, even in a run without random faults.
   * @default false
   */
  mayEndEarly?: boolean
  /** How many members Ray's tasks could keep busy, from each of these times on. */
  demand?: Array<{ atMs: number; nodes: number }> | undefined
}

/**
 * A fault in one rank's process. `raise` makes all ranks fail, and `unsaved` keeps this rank from saving the weights in
 * place of rank 0.
 */
export type ProgramFault = 'kill' | 'hang' | 'raise' | 'slow' | 'unsaved'

/** A fault. Times are in ms from the beginning of the run. */
export type FaultPlan =
  /** With `isNoticed`, only the process dies, so other nodes see its connections close. */
  | { type: 'crash'; atMs: number; peer: PeerId; downMs: number; isNoticed?: boolean }
  | { type: 'crashAtEffect'; peer: PeerId; effect: number; downMs: number }
  /** A crash followed by a restore from an older backup, with the wall clock shifted by `clockMs`. */
  | { type: 'restore'; atMs: number; peer: PeerId; downMs: number; lostPerMille: number; clockMs: number }
  | { type: 'cut'; atMs: number; from: PeerId[]; to: PeerId[]; forMs: number }
  /** Each journal write that begins within `forMs` takes up to `mostMs`. */
  | { type: 'slowDisk'; atMs: number; peer: PeerId; forMs: number; mostMs: number }
  /** Steps the wall clock. */
  | { type: 'clockJump'; atMs: number; peer: PeerId; byMs: number }
  /**
   * The host is suspended, and has no network for `offlineMs` afterwards. `countsSleep` says whether the monotonic
   * clock advances meanwhile; on Linux it does not.
   */
  | { type: 'suspend'; atMs: number; peer: PeerId; forMs: number; offlineMs: number; countsSleep: boolean }
  /** The node process gets no CPU time, while its host stays reachable. */
  | { type: 'starve'; atMs: number; peer: PeerId; forMs: number }
  /** The owner changes her friends or bans. */
  | { type: 'contacts'; atMs: number; peer: PeerId; contacts: Contacts }
  | { type: 'endLeases'; atMs: number; peer: PeerId; cause?: EndCause; reasonCode?: string }
  | { type: 'reclaim'; atMs: number; peer: PeerId; job: JobId }
  | { type: 'extendTerm'; atMs: number; peer: PeerId; job: JobId; termMs: number }
  /**
   * Injects a fault into the member with this rank in the first job, which must use `sync`. `forMs` is the duration of
   * a crash or a partition (`cut`). With `takeBack`, the provider's owner reclaims the machine.
   */
  | {
      type: 'rank'
      atMs: number
      rank: number
      forMs: number
      how: ProgramFault | 'crash' | 'cut' | 'takeBack' | 'replace' | 'replaceNow'
    }
  /**
   * A member of a running job crashes or is cut off, `afterMs` after its program starts. `start` selects which start of
   * the program, counting from 1. The role `driver` is the lead.
   */
  | {
      type: 'loseMember'
      job: string
      start: number
      role: 'driver' | 'other'
      how: 'crash' | 'cut'
      afterMs: number
      downMs: number
    }

/** The complete input of a simulated run. */
export interface Scenario {
  seed: number
  nodes: NodePlan[]
  jobs: JobPlan[]
  network: Faults
  faults: FaultPlan[]
  /** When all faults end. */
  healAtMs: number
  /** Pairs of providers between which no tunnel ever comes up. @default none */
  apart?: Array<readonly [PeerId, PeerId]>
  /**
   * The nodes' estimate of the network's size, which may be wrong. In a large network only some providers answer an
   * offer at first. Default: unknown.
   */
  networkNodes?: number
}

/** The term of every lease. No job can run for longer. */
export const TERM_MS = 300_000

/** The largest size estimate that nodes are given. At this size, one in six providers answers an offer. */
const MAX_NETWORK_NODES = 450

/** Generates a random scenario. If `faulty` is false nothing fails, and there are enough providers for every job. */
export function drawScenario(seed: number, rng: Rng, faulty: boolean, hash: Hash): Scenario {
  const providers = 2 + rng.below(4)
  const nodes = Array.from({ length: providers + 1 + rng.below(2) }, (_, index) =>
    drawNode(rng, index, index < providers)
  )
  const isLong = rng.below(6) === 0
  const requesters = faulty ? nodes : nodes.slice(providers)
  const count = faulty ? 1 + rng.below(4) : 1 + rng.below(2)
  const jobs = Array.from({ length: count }, (_, index) =>
    drawJob(rng, index, pick(rng, requesters).self, providers, { faulty, long: isLong, hash })
  )
  const healAtMs = (isLong ? 100_000 : 20_000) + rng.below(60_000)
  const faultFree = { dropPerMille: 0, duplicatePerMille: 0, slowPerMille: 0, slowMs: 0 }
  const network = faulty ? drawNetwork(rng) : faultFree
  const faults = faulty ? drawFaults(rng, nodes, healAtMs) : []
  // Drawn last, so that everything above stays the same for the same seed.
  const elastic = drawElastic(rng.fork('elastic'), drawRanks(rng, jobs), faulty)
  if (faulty) faults.push(...elastic.faults)
  const networkNodes = rng.below(2) === 0 ? 0 : rng.below(MAX_NETWORK_NODES)
  const apart = faulty ? drawUnconnectablePairs(rng.fork('apart'), nodes.slice(0, providers)) : []
  if (faulty) faults.push(...drawSlowDisks(rng.fork('disks'), nodes, healAtMs))
  const scenario = { seed, nodes, jobs: elastic.jobs, network, faults, healAtMs, networkNodes, apart }
  return faulty ? withExtensions(rng.fork('terms'), scenario) : { ...scenario, healAtMs: 0 }
}

/** In a third of the runs, jobs start with short time limits and ask for longer ones, which some providers refuse. */
function withExtensions(rng: Rng, scenario: Scenario): Scenario {
  if (rng.below(3) > 0) return scenario
  const shortMs = 30_000
  const nodes = scenario.nodes.map((node) =>
    rng.below(3) > 0 ? node : { ...node, settings: { ...node.settings, maxTermMs: shortMs + rng.below(2 * shortMs) } }
  )
  const jobs = scenario.jobs.map((job) => {
    const needs = { ...job.spec.needs, termMs: 5_000 + rng.below(shortMs - 5_000) }
    return { ...job, spec: { ...job.spec, needs } }
  })
  const extensions = jobs.flatMap(({ atMs, requester, job }) =>
    Array.from({ length: 1 + rng.below(5) }, (): FaultPlan => {
      const termMs = 10_000 + rng.below(3 * shortMs)
      return { type: 'extendTerm', atMs: atMs + rng.below(shortMs), peer: requester, job, termMs }
    })
  )
  return { ...scenario, nodes, jobs, faults: [...scenario.faults, ...extensions] }
}

/** In a third of the runs some journals are slow for a while: by seconds, or by up to three minutes. */
function drawSlowDisks(rng: Rng, nodes: NodePlan[], healAtMs: number): FaultPlan[] {
  return Array.from({ length: rng.below(3) === 0 ? 1 + rng.below(3) : 0 }, () => {
    const atMs = rng.below(healAtMs)
    const mostMs = pick(rng, [2_000, 20_000, 180_000])
    return { type: 'slowDisk', atMs, peer: pick(rng, nodes).self, forMs: rng.below(healAtMs - atMs), mostMs }
  })
}

/** In a third of the runs, some pairs of providers cannot connect. */
function drawUnconnectablePairs(rng: Rng, providers: NodePlan[]): Array<readonly [PeerId, PeerId]> {
  const perMille = rng.below(3) === 0 ? rng.below(700) : 0
  const pairs = providers.flatMap(({ self: a }, index) =>
    providers.slice(index + 1).map(({ self: b }) => [a, b] as const)
  )
  return pairs.filter(() => rng.below(1_000) < perMille)
}

/** Some jobs run their command on every member. In a failing one, one rank fails. */
function drawRanks(rng: Rng, jobs: JobPlan[]): JobPlan[] {
  return jobs.map((job) => {
    const perNode = rng.below(3) === 0
    const failing = rng.below(job.spec.needs.nodes)
    if (!perNode) return job
    const command = [...job.spec.command, String(failing)]
    return { ...job, spec: { ...job.spec, command, needs: { ...job.spec.needs, perNode } } }
  })
}

/** A third of the jobs get `minNodes`, and lose members while their program runs. */
function drawElastic(rng: Rng, baseJobs: JobPlan[], faulty: boolean): { jobs: JobPlan[]; faults: FaultPlan[] } {
  const faults: FaultPlan[] = []
  const jobs = baseJobs.map((job) => {
    const { nodes } = job.spec.needs
    if (rng.below(3) > 0) return job
    for (let start = 1, deaths = 1 + rng.below(3); start <= deaths; start++) {
      const role = rng.below(3) === 0 ? 'driver' : 'other'
      const how = rng.below(2) === 0 ? 'crash' : 'cut'
      const downMs = 500 + rng.below(rng.below(2) === 0 ? 60_000 : 8_000)
      faults.push({ type: 'loseMember', job: job.job, start, role, how, afterMs: rng.below(8_000), downMs })
    }
    const minNodes = rng.below(2) === 0 ? 1 : 1 + rng.below(nodes)
    // The program must run long enough for a loss to be noticed.
    const [runMs = '0', ...rest] = job.spec.command
    const command = [String(Number(runMs) + (faulty ? 20_000 : 0)), ...rest]
    return { ...job, spec: { ...job.spec, command, needs: { ...job.spec.needs, minNodes } } }
  })
  return { jobs, faults }
}

function drawNode(rng: Rng, index: number, offering: boolean): NodePlan {
  const self = `${offering ? 'p' : 'r'}${index}`
  const units = Array.from({ length: 1 + rng.below(2) }, (_, unit) => unitOf(`${self}:${unit}`))
  return {
    self,
    settings: settingsOf(self, offering, units),
    skewMs: rng.below(20_000) - 10_000,
    driftPpm: rng.below(400) - 200
  }
}

export function unitOf(unit: string): UnitOffer {
  return { unit, model: 'a100', vramMib: 40_960, memoryGb: 40, claimed: false, cpus: 4, memoryMib: 8_192 }
}

export function settingsOf(name: string, offering: boolean, units: UnitOffer[]): ProviderSettings {
  return {
    offering,
    units,
    region: 'eu',
    name,
    priceMicroPerGpuHour: 1_000_000,
    allow: ['*'],
    maxTermMs: 86_400_000,
    maxArchiveBytes: 1_000_000_000,
    diskMib: 100_000,
    versions: { swarm: '0.9.0', ray: '2.60.0', python: '3.11.2', arch: 'x64' },
    addrs: [`/ip4/10.0.0.1/tcp/4001/p2p/${name}`],
    runtimeMissing: '',
    notes: {}
  }
}

function drawJob(
  rng: Rng,
  index: number,
  requester: PeerId,
  providers: number,
  { faulty, long, hash }: { faulty: boolean; long: boolean; hash: Hash }
): JobPlan {
  const nodes = 1 + rng.below(Math.min(3, providers))
  const runMs = 500 + rng.below(long ? 150_000 : 30_000)
  const exitCode = rng.below(5) === 0 ? 3 : 0
  const atMs = 100 + rng.below(15_000)
  const stops = faulty && rng.below(6) === 0
  const trace = `trace ${index}`
  return {
    atMs,
    requester,
    job: jobIdOf(hash, requester, trace),
    trace,
    spec: {
      ...gangSpec(nodes, [String(runMs), String(exitCode)]),
      name: `job ${index}`,
      waitMs: faulty && rng.below(2) === 0 ? 0 : 600_000,
      dryRun: rng.below(20) === 0
    },
    stopAtMs: stops ? atMs + rng.below(20_000) : undefined
  }
}

/** The spec of a GPU job on `nodes` providers. `World` interprets its command. */
export function gangSpec(nodes: number, command: string[]): JobSpec {
  return {
    name: 'job',
    needs: {
      nodes,
      gpus: { models: ['a100'], minMemoryGb: 0, maxMemoryGb: 0, count: 1 },
      cpus: 1,
      memoryMib: 512,
      region: '',
      maxPriceMicroPerGpuHour: 0,
      acceptClaimed: false,
      archiveBytes: 10_000,
      durationMs: 0,
      termMs: TERM_MS,
      ...PLAIN_PROGRAM,
      ray: '',
      python: ''
    },
    command,
    archive: { sha256: 'a'.repeat(64), sizeBytes: 10_000 },
    waitMs: 600_000,
    dryRun: false,
    confirm: false
  }
}

/** The settings of an ordinary simulated node, which offers one GPU or nothing. */
export function providerSettings(self: PeerId, offering: boolean): ProviderSettings {
  return settingsOf(self, offering, [unitOf(`${self}:0`)])
}

function drawNetwork(rng: Rng): Faults {
  const hasHeavyFaults = rng.below(3) === 0
  return {
    dropPerMille: rng.below(hasHeavyFaults ? 250 : 30),
    duplicatePerMille: rng.below(hasHeavyFaults ? 300 : 50),
    slowPerMille: rng.below(hasHeavyFaults ? 300 : 50),
    slowMs: 100 + rng.below(hasHeavyFaults ? 8_000 : 1_000)
  }
}

export function drawFaults(rng: Rng, nodes: NodePlan[], healAtMs: number): FaultPlan[] {
  const faults: FaultPlan[] = []
  const peers = nodes.map((node) => node.self)
  for (let left = rng.below(4); left > 0; left--) {
    const peer = pick(rng, peers)
    const downMs = 50 + rng.below(rng.below(3) === 0 ? 20_000 : 2_000)
    if (rng.below(2) === 0) faults.push({ type: 'crash', atMs: rng.below(healAtMs), peer, downMs })
    else faults.push({ type: 'crashAtEffect', peer, effect: 1 + rng.below(400), downMs })
  }
  for (let left = rng.below(3); left > 0; left--) {
    const side = peers.filter(() => rng.below(2) === 0)
    const rest = peers.filter((peer) => !side.includes(peer))
    const atMs = rng.below(healAtMs)
    const forMs = 500 + rng.below(rng.below(3) === 0 ? healAtMs : 6_000)
    faults.push({ type: 'cut', atMs, from: side, to: rest, forMs })
    if (rng.below(3) > 0) faults.push({ type: 'cut', atMs, from: rest, to: side, forMs })
  }
  if (rng.below(8) === 0) faults.push({ type: 'endLeases', atMs: rng.below(healAtMs), peer: pick(rng, peers) })
  return faults
}

export function pick<T>(rng: Rng, list: T[]): T {
  return list[rng.below(list.length)] as T
}
