/**
 * Types for user-supplied simulator modules. A module exports a function named after its role. To keep runs
 * reproducible, it must use only the random streams that it is given, and no clock or files. Examples are in
 * `testnet/scenarios/modules/`.
 */
import type { ReceivedBid } from '../../../protocol/market/bid.ts'
import type { MarketView, Ranker } from '../../../protocol/market/ranker.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import type { Metric } from '../metrics/metric.ts'
import type { Stream } from '../math/random.ts'

/** A change in a node's availability, as listed in a churn schedule. */
export type Change = 'up' | 'leave' | 'crash' | 'hang' | 'resume'

/** What a workload module asks a node to do. */
export type Request =
  | { kind: 'lookup'; node: number; target?: number }
  | { kind: 'record'; node: number; key?: number }
  | { kind: 'gossip'; node: number; sizeBytes: number }
  /** `models` are the accepted GPUs. Default: any. */
  | { kind: 'job'; node: number; nodes: number; durationMs: number; models?: string[] }

/** An interval during which a node is online, in simulated ms. `toMs` is exclusive. */
export interface Session {
  fromMs: number
  toMs: number
  /** How it ends. @default 'crash' */
  end?: 'leave' | 'crash'
  /** Whether the node returns with a new identity. @default false */
  rotates?: boolean
}

/**
 * The argument of a churn module. `export function churn(place: ChurnPlace): Iterable<Session>` yields the sessions of
 * one node, in order.
 */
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

/**
 * The argument of a workload module. `export function* workload(crowd: WorkloadCrowd): Iterable<TimedRequest>` yields
 * requests in time order.
 */
export interface WorkloadCrowd {
  nodes: number
  durationMs: number
  stream(node?: number): Stream
}
export type TimedRequest = Request & { atMs: number }
export type WorkloadModule = (crowd: WorkloadCrowd) => Iterable<TimedRequest>

/**
 * `export function ranking(bid, needs, view): number` returns a bid's score; the lowest wins. `view.speeds` holds the
 * program and provider speeds observed in earlier runs.
 */
export type RankingModule = (bid: ReceivedBid, needs: Requirements, view: MarketView) => number

/** What an observer can read and record. */
export interface ObserverView {
  readonly nowMs: number
  readonly nodes: number
  isOnline(node: number): boolean
  /** Records one of the metrics that the observer declares. */
  count(name: string, amount?: number): void
  sample(name: string, value: number): void
  series(name: string, value: number): void
}

/**
 * The first delivery of a gossip message to a node. It is reported again if the node receives the message after a
 * restart.
 */
export interface SeenMessage {
  node: number
  publisher: number
  publishedAtMs: number
  /** An id that is unique among the messages in flight at the same time. */
  message: number
  hops: number
}

/** A finished DHT lookup of any kind. */
export interface SeenLookup {
  node: number
  target: number
  /** The closest nodes that responded, nearest first. */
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
  onMessage?(view: ObserverView, event: SeenMessage): void
  onLookup?(view: ObserverView, event: SeenLookup): void
  /**
   * Receives each decision of a node, as the text that `sim replay` prints: grafts, bids, leases, job ends and more.
   */
  onDecision?(view: ObserverView, node: number, text: string): void
}
export type ObserverModule = () => Observer

/** A peer that a lookup has discovered. */
export interface Candidate {
  node: number
  /** Distance of its id to the target, from 0 to 1. */
  distance: number
  state: 'new' | 'asked' | 'answered' | 'failed'
}

/** The state of a lookup that is about to choose its next peer. */
export interface LookupView {
  target: number
  k: number
  alpha: number
  /** The number of requests in flight. */
  waiting: number
  /** The time elapsed since the lookup began. */
  sinceMs: number
  /** Nearest first. */
  candidates: readonly Candidate[]
}

/**
 * `export function lookup(): LookupRules` overrides peer selection in lookups. `next` returns the index of the
 * candidate to query, which must be in state `new`. It is called repeatedly until it returns `wait` (for the next
 * response) or `end`. The result is the k closest peers that have responded by then.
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

/** A node's mesh at a heartbeat. */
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

/** `export function mesh(): MeshRules` overrides GossipSub's rules for grafting and pruning peers at a heartbeat. */
export interface MeshRules {
  heartbeat(view: MeshView): { graft?: readonly MeshPeer[]; prune?: readonly MeshPeer[] }
}
export type MeshModule = () => MeshRules

/** The modules that a scenario names, loaded. */
export interface LoadedModules {
  churn?: ChurnModule
  latency?: LatencyModule
  workload?: WorkloadModule
  /** Wraps a ranker so that the module's score takes precedence. */
  ranking?: (base: Ranker) => Ranker
  observer?: ObserverModule
  lookup?: LookupModule
  mesh?: MeshModule
}
