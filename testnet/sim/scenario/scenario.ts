/**
 * The simulator's resolved scenario: all units are converted (ms, bytes, bytes per ms) and all defaults are filled in.
 * Users write YAML with unit strings, which `testnet/experiment/` parses.
 */
import type { Preference } from '../../../protocol/market/ranker.ts'
import type { ChurnModel } from '../churn/model.ts'
import type { Schedule } from '../churn/schedule.ts'
import type { GossipOptions } from './gossip-options.ts'
import type { KadOptions } from './kad-options.ts'
import type { SpeedsSpec } from './speeds-spec.ts'

/** The three phases of a run. Metrics are collected after the transition (warm-up) phase. */
export interface Phases {
  initMs: number
  transitionMs: number
  measureMs: number
}

/**
 * NAT types. `public` nodes accept connections and relay for the others, which are behind NAT: `easy` allows hole
 * punching, `hard` maps each peer to a different port, and `blocked` blocks outbound UDP. `relay` is another name for
 * `easy`.
 */
export const NATS = ['public', 'easy', 'hard', 'blocked'] as const
export type Nat = (typeof NATS)[number] | 'relay'

/** The fraction of a class's nodes with each NAT type. The fractions sum to 1. */
export type NatMix = Readonly<Record<(typeof NATS)[number], number>>

/** A group of identical nodes. Node indices are assigned to classes in list order. */
export interface NodeClass {
  name: string
  count: number
  /** The GPUs that each node offers. Absent if it has none. */
  gpu?: { model: string; vramMib: number; units: number; microPerGpuHour: number }
  /** Speed of the access link in bytes per ms (1 Mbit/s = 125). Infinity: no limit. */
  upBytesPerMs: number
  downBytesPerMs: number
  /** Index into the latency's regions. -1: drawn by the regions' weights. */
  region: number
  nat: Nat | NatMix
  /**
   * The bandwidth that a public node relays for nodes behind NAT, in bytes per ms. 0 disables relaying. @default
   * RELAY_BYTES_PER_MS
   */
  relayBytesPerMs?: number
  /** Index into `Scenario.churn`. -1: always online. */
  churn: number
}

/** A node's default relay bandwidth (the `relayMbps` setting): 20 Mbit/s. */
export const RELAY_BYTES_PER_MS = 2_500

/** Settings for an unconstrained node: unlimited bandwidth, any region, public, always online. */
export const UNCONSTRAINED_NODE = Object.freeze({
  upBytesPerMs: Infinity,
  downBytesPerMs: Infinity,
  region: -1,
  nat: 'public',
  churn: -1
} as const satisfies Partial<NodeClass>)

/** The source of one-way delays. Any delay files have already been loaded. */
export type LatencySpec =
  | { type: 'regions8'; jitter: number }
  | { type: 'constant'; ms: number }
  | { type: 'uniform'; leastMs: number; mostMs: number }
  | { type: 'coordinates'; jitter: number; points: ReadonlyArray<readonly [x: number, y: number, height: number]> }
  | { type: 'matrix'; jitter: number; delaysMs: readonly (readonly number[])[] }

/**
 * The source of churn: a model that generates a schedule per seed, a trace from which each seed takes its own window,
 * or one fixed schedule for all seeds.
 */
export type ChurnSpec =
  | { type: 'model'; model: ChurnModel }
  | { type: 'trace'; schedule: Schedule }
  | { type: 'schedule'; schedule: Schedule }

/** A fault at a given time of the run. `part` is a fraction of all nodes, 0 to 1. */
export type FaultSpec =
  | { kind: 'mass-leave'; atMs: number; part: number; how: 'leave' | 'crash' | 'hang'; backAfterMs?: number }
  | { kind: 'flash-crowd'; atMs: number; part: number; overMs: number }
  | { kind: 'regional-outage'; atMs: number; region: number; forMs: number }
  | { kind: 'partition'; atMs: number; forMs: number; part: number }
  | { kind: 'rolling-upgrade'; atMs: number; overMs: number; downMs: number }

/**
 * Adversarial nodes. `part` is a fraction of all nodes, 0 to 1. A `silent-mesh` node joins gossip meshes but forwards
 * nothing, a `liar` offers GPUs that it does not have, a `hoarder` reserves GPUs and never uses them, and a
 * `double-booker` leases the same GPUs twice.
 */
export type AdversarySpec =
  /**
   * Sybils take the ids closest to the target among `tries` random ids. By default `tries` equals the number of sybils,
   * so their ids are random.
   */
  | { kind: 'sybil'; part: number; target: number; tries?: number }
  | { kind: 'eclipse'; identities: number; victim: number }
  | { kind: 'silent-mesh'; part: number }
  | { kind: 'liar'; part: number }
  | { kind: 'hoarder'; part: number }
  | { kind: 'double-booker'; part: number }

/** How providers adjust their prices, and when they leave the market. */
export interface PricesSpec {
  /** How often a provider reviews its utilization. */
  everyMs: number
  /** The fraction by which a review raises or lowers the price. */
  step: number
  /**
   * The minimum hourly earnings per GPU, in millionths of a credit. A provider that earns less may stop offering at
   * each review: always if it earns nothing, and with 50% probability if it earns half as much.
   */
  leastMicroPerGpuHour: number
}

/** Data that the members of a job exchange, such as gradients. */
export interface ExchangeSpec {
  /** The size of the data that all members must synchronize. */
  bytes: number
  /** The work time between two exchanges, at speed 1. */
  everyMs: number
}

/** A job of a trace. What it leaves out comes from the scenario. */
export interface TracedJob {
  atMs: number
  /** Its name in the trace, or else its line number. */
  id: string
  durationMs?: number | undefined
  nodes?: number | undefined
  /** On each node. */
  gpus?: number | undefined
  limitMs?: number | undefined
  user?: string | undefined
}

export interface JobTrace {
  /** In order of arrival. */
  jobs: readonly TracedJob[]
  /** What was left out or changed while reading it. */
  warnings: readonly string[]
}

/** The workloads to run. Absent ones are disabled. */
export interface WorkloadSpec {
  /** Look-ups of random targets, a Poisson process for each node. */
  lookups?: { everyMs: number }
  /**
   * Provider records with their validity, republish interval and lookup interval. Each is first published during the
   * transition phase.
   */
  records?: {
    count: number
    validityMs: number
    republishMs: number
    probeEveryMs: number
    /** If set, a single node that reuses its connections publishes all records, this many at a time. */
    workers?: number
  }
  /** Gossip messages on one topic from random nodes, a Poisson process for the whole network. */
  gossip?: { everyMs: number; sizeBytes: number }
  /** Jobs that random requesters submit, as a Poisson process for the whole network or at the times of a trace. */
  jobs?: {
    everyMs: number
    atMs?: readonly number[]
    trace?: JobTrace
    /** The GPUs that a job needs on each node. Default: 1. */
    gpus?: number
    /** The GPUs that a job needs on all of its nodes together, in any counts. */
    totalGpus?: number
    /** How long a job waits for busy providers. Default: 30 min. */
    waitMs?: number
    /** Whether jobs start Ray. Default: true. */
    usesRay?: boolean
    /** Whether nodes find the holders of adverts with the Kademlia model, or simply know them. Default: ideal. */
    discovery?: 'kademlia' | 'ideal'
    prefer?: Preference
    /** How many bids a job waits for. */
    bids?: number
    /** A central scheduler that replaces Swarm. */
    central?: 'fifo' | 'easy'
    nodes: { least: number; most: number }
    durationMs: { meanMs: number; shape: 'constant' | 'exponential' | 'lognormal' }
    /** The minimum number of members that a job needs, as a fraction of its nodes. */
    minNodesPart: number
    /** Time between two checkpoints, and how long one takes; 0: no checkpoints. */
    checkpointEveryMs: number
    checkpointMs: number
    restoreMs: number
    /** Program speeds by GPU model and provider. If absent, programs are equally fast everywhere. */
    speeds?: SpeedsSpec
    /** Data that the members of a job exchange. Absent: none. */
    exchange?: ExchangeSpec
  }
}

/** Absolute paths of user-supplied TypeScript modules. `modules.ts` describes what each must export. */
export interface ModuleSpec {
  churn?: string
  latency?: string
  workload?: string
  ranking?: string
  observer?: string
  lookup?: string
  mesh?: string
}

/** A fully resolved scenario. */
export interface Scenario {
  name: string
  /** The level of realism. S: models and protocol state machines; R: real libp2p in virtual time; T: real processes. */
  level: 'S' | 'R' | 'T'
  seed: number
  phases: Phases
  population: NodeClass[]
  churn: ChurnSpec[]
  /** A daily cycle that modulates when sessions end: the length of the day, and the amplitude (0 to 1). */
  diurnal?: { periodMs: number; depth: number }
  network: { latency: LatencySpec; loss: number; isPrivate?: boolean }
  protocol: { kad: Partial<KadOptions>; gossip: Partial<GossipOptions>; heartbeatMs?: number }
  workload: WorkloadSpec
  /** Absent: prices stay the same. */
  prices?: PricesSpec
  faults: FaultSpec[]
  adversaries: AdversarySpec[]
  modules: ModuleSpec
}

/** The number of nodes of all classes. */
export function nodeCount({ population }: Scenario): number {
  return population.reduce((sum, { count }) => sum + count, 0)
}

/** Length of the whole run in virtual ms. */
export function durationMs({ phases }: Pick<Scenario, 'phases'>): number {
  return phases.initMs + phases.transitionMs + phases.measureMs
}

/** When the measured phase begins, in virtual ms of the run. */
export function measuredFromMs({ phases }: Pick<Scenario, 'phases'>): number {
  return phases.initMs + phases.transitionMs
}

/** Whether Swarm's state machines run, so that there are invariants to check. */
export function runsSwarm({ workload: { jobs } }: Pick<Scenario, 'workload'>): boolean {
  return jobs !== undefined && jobs.central === undefined
}
