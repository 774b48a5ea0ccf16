/**
 * Types of a user's own modules. A module exports a function that is named like its role. It uses no random numbers,
 * clock or files of its own, and draws from the streams that it is given, so that a run stays reproducible. Examples
 * are in `testnet/scenarios/modules/`.
 */
import type { ReceivedBid } from '../../../protocol/market/bid.ts'
import type { MarketView, Ranker } from '../../../protocol/market/ranker.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import type { Metric } from '../metrics/metric.ts'
import type { Stream } from '../math/random.ts'

/** How a node went offline or came back, as in a schedule. */
export type Change = 'up' | 'leave' | 'crash' | 'hang' | 'resume'

/** What a workload module asks a node to do. */
export type Request =
  | { kind: 'lookup'; node: number; target?: number }
  | { kind: 'record'; node: number; key?: number }
  | { kind: 'gossip'; node: number; sizeBytes: number }
  | { kind: 'job'; node: number; nodes: number; durationMs: number }

/** A time during which a node is online, in ms of the run. `toMs` is exclusive. */
export interface Session {
  fromMs: number
  toMs: number
  /** How it ends. @default 'crash' */
  end?: 'leave' | 'crash'
  /** Whether the node returns with a new identity. @default false */
  rotates?: boolean
}

/** `export function churn(place: ChurnPlace): Iterable<Session>` gives the sessions of one node, in order. */
export interface ChurnPlace {
  node: number
  className: string
  durationMs: number
  stream: Stream
}
export type ChurnModule = (place: ChurnPlace) => Iterable<Session>

/**
 * `export function latency(network: LatencyNetwork): (from, to) => ms` is called once; the function that it returns is
 * called for every message.
 */
export interface LatencyNetwork {
  nodes: number
  /** Each node's region, an index into REGIONS. */
  region: Uint16Array
  /** The random stream of a node, or of the network as a whole. */
  stream(node?: number): Stream
}
export type LatencyModule = (network: LatencyNetwork) => (from: number, to: number) => number

/** `export function* workload(crowd: WorkloadCrowd): Iterable<TimedRequest>` gives requests by ascending time. */
export interface WorkloadCrowd {
  nodes: number
  durationMs: number
  stream(node?: number): Stream
}
export type TimedRequest = Request & { atMs: number }
export type WorkloadModule = (crowd: WorkloadCrowd) => Iterable<TimedRequest>

/**
 * `export function ranking(bid, needs, view): number` gives a bid's score; the lowest is the best. `view.speeds` has what
 * earlier runs have shown of programs and providers.
 */
export type RankingModule = (bid: ReceivedBid, needs: Requirements, view: MarketView) => number

/** What an observer can read and record. */
export interface ObserverView {
  readonly nowMs: number
  readonly nodes: number
  isOnline(node: number): boolean
  /** Records one of the metrics that the observer declares. */
  count(name: string, by?: number): void
  sample(name: string, value: number): void
  series(name: string, value: number): void
}

/** The first copy of a gossiped message at a node, also one that a node gets once more after it returned. */
export interface SeenMessage {
  node: number
  publisher: number
  publishedAtMs: number
  /** Tells messages apart that are on their way at the same time. */
  message: number
  hops: number
}

/** A look-up that has ended, for any purpose. */
export interface SeenLookup {
  node: number
  target: number
  /** The closest nodes that answered, nearest first. */
  found: readonly number[]
  ms: number
  requests: number
  timeouts: number
}

/** `export function observer(): Observer`. The names of its metrics begin with `own_`. */
export interface Observer {
  metrics: Record<string, Metric>
  /** How often `observe` is called. @default 60000 */
  everyMs?: number
  observe?(view: ObserverView): void
  onChange?(view: ObserverView, node: number, change: Change): void
  onMessage?(view: ObserverView, seen: SeenMessage): void
  onLookup?(view: ObserverView, seen: SeenLookup): void
  /** What a node decided, in the words of `sim replay`: grafts, bids, leases, ends of jobs and more. */
  onDecision?(view: ObserverView, node: number, text: string): void
}
export type ObserverModule = () => Observer

/** A peer that a look-up has heard of. */
export interface Candidate {
  node: number
  /** Distance of its id to the target, from 0 to 1. */
  distance: number
  state: 'new' | 'asked' | 'answered' | 'failed'
}

/** A look-up that may ask somebody. */
export interface LookupView {
  target: number
  k: number
  alpha: number
  /** Requests under way. */
  waiting: number
  sinceMs: number
  /** Nearest first. */
  candidates: readonly Candidate[]
}

/**
 * `export function lookup(): LookupRules` replaces the choice of peers in look-ups. `next` gives the place of the candidate
 * to ask now, which must be new. It is called again until it says `wait`, for the next answer, or `end`. The result is the k
 * closest that have answered by then.
 */
export interface LookupRules {
  next(view: LookupView): number | 'wait' | 'end'
}
export type LookupModule = () => LookupRules

/** A connected peer that subscribes to the topic. */
export interface MeshPeer {
  node: number
  /** One-way delay. */
  delayMs: number
  /** Whether the node itself opened the connection. */
  isOutbound: boolean
}

/** A mesh at a heartbeat of its node. */
export interface MeshView {
  node: number
  d: number
  dLow: number
  dHigh: number
  mesh: readonly MeshPeer[]
  /** Peers that can be grafted now. */
  others: readonly MeshPeer[]
  /** Shuffles a copy of a list. */
  shuffled<T>(items: readonly T[]): T[]
}

/** `export function mesh(): MeshRules` replaces GossipSub's rules for whom a heartbeat adds and removes. */
export interface MeshRules {
  heartbeat(view: MeshView): { graft?: readonly MeshPeer[]; prune?: readonly MeshPeer[] }
}
export type MeshModule = () => MeshRules

/** The modules that a scenario names, loaded. */
export interface LoadedModules {
  churn?: ChurnModule
  latency?: LatencyModule
  workload?: WorkloadModule
  /** Makes a ranker that goes by the module first. */
  ranking?: (base: Ranker) => Ranker
  observer?: ObserverModule
  lookup?: LookupModule
  mesh?: MeshModule
}
