/**
 * A run consists of components called parts (Kademlia, gossip, the state machines, a workload, an observer), which
 * share one event kernel. Each part handles its own event kinds, is notified of churn, and records its own metrics.
 */
import type { Violation } from '../../protocol/checker/checker.ts'
import type { Schedule } from './churn/schedule.ts'
import type { Kernel } from './kernel.ts'
import type { Recorder } from './metrics/recorder.ts'
import type { AccessLinks } from './net/links.ts'
import type { Latency } from './net/latency.ts'
import type { Purpose, Stream } from './math/random.ts'
import type { Traffic } from './net/traffic.ts'
import type { WireBytes } from './net/wire.ts'
import type { Tunnel } from './net/routes.ts'
import type { Change, LoadedModules, Request, SeenLookup, SeenMessage } from './scenario/modules.ts'
import type { Scenario } from './scenario/scenario.ts'
import type { Metric } from './metrics/metric.ts'
import type { JobRow } from './workload/job-row.ts'

/** The state and services shared by all parts of a run. */
export interface World {
  readonly scenario: Scenario
  readonly seed: number
  readonly nodes: number
  readonly kernel: Kernel
  readonly latency: Latency
  readonly links: AccessLinks
  readonly metrics: Recorder
  /** Absent without jobs, since it models Swarm's own nodes. */
  readonly wire?: WireBytes | undefined
  /** The churn schedule. Absent in tests without churn. */
  readonly schedule?: Schedule
  /** 1 for nodes that are online and responsive. */
  readonly online: Uint8Array
  /** The number of times that each node has been replaced by a new identity. */
  readonly identity: Int32Array
  /** Index of each node's class in `scenario.population`. */
  readonly classOf: Uint16Array
  /** Each node's region: an index into REGIONS or into the latency's own regions; 0 if the latency has none. */
  readonly region: Uint16Array
  /**
   * 1 for nodes behind NAT. `deliver` routes their traffic through a relay where needed, and they are only clients in a
   * DHT.
   */
  readonly relay: Uint8Array
  /** Whether any node is behind NAT. */
  readonly hasRouters: boolean
  /** Each node's UDP reachability, as an index into `UDP_REACHES`. */
  readonly udp: Uint8Array
  /** The random stream for a purpose and node. The same arguments return the same object. */
  stream(purpose: Purpose, node?: number): Stream
  /**
   * Sends a message now and counts its bytes.
   * @param isReply the message reuses an existing connection, so a public node can reach a node behind NAT without a
   * relay
   * @returns the arrival time in integer ms, or -1 if the message is lost or blocked by a partition. The receiver may
   * go offline in the meantime, so the arrival handler must check `online`.
   */
  deliver(from: number, to: number, bytes: number, traffic: Traffic, isReply?: boolean): number
  /** Whether a partition separates two nodes now. */
  isCut(from: number, to: number): boolean
  /** Whether a node can open a connection to another one that is online. */
  canDial(from: number, to: number): boolean
  /** The tunnel between two members of a job, or undefined if they cannot connect. */
  tunnel(a: number, b: number): Tunnel | undefined
  /** Whether the measured phase has begun. */
  readonly measuring: boolean
  /** Mixes a fact (a part-defined outcome, such as a job start) into the run's trace hash. */
  trace(kind: number, node: number, value: number): void
  /**
   * Adds a readable description of a node's decision, for replays. `text` is called only if there is a listener, and
   * does not affect the trace hash.
   */
  note(node: number, text: () => string): void
  /** The user-supplied modules. */
  readonly modules: LoadedModules
  /** The observer module's callbacks. */
  readonly watch: Watch
}

/** The optional callbacks of an observer module. */
export interface Watch {
  message?: (event: SeenMessage) => void
  lookup?: (event: SeenLookup) => void
  decision?: (node: number, text: string) => void
}

/** One part of a run. Parts start in the order in which the run lists them. */
export interface Part {
  readonly name: string
  /** The number of event kinds that the part uses. `start` receives the first kind number assigned to it. */
  readonly kinds: number
  start(world: World, firstKind: number): void
  /**
   * Handles an event of one of its kinds. `kind` counts from 0, and `a` and `b` are the event's two payload numbers.
   */
  handle(kind: number, node: number, a: number, b: number): void
  /** Called after `online` has changed. */
  onChange(node: number, change: Change): void
  /** Called at the end of the run to record any remaining metrics. */
  finish(): void
  /** Names of its kinds of events, for replays. */
  readonly kindNames?: readonly string[]
  /** The names of the facts that the part adds to the trace, mapped to their codes. */
  readonly factNames?: Readonly<Record<string, number>>
  /** The metrics that it records. Its counters are zero if it never counts them. */
  readonly metrics?: Readonly<Record<string, Metric>>
  /** Estimates the bytes of memory needed for a scenario. Called before `start`. */
  bytesFor?(scenario: Scenario): number
  /** Called after a partition began (true) or healed (false). */
  onPartition?(isCut: boolean): void
  /** Called when the measured phase begins, unless it begins at time 0. */
  onMeasure?(): void
  /**
   * Handles a request of a workload module to a node that is online.
   * @returns whether the part handles such requests
   */
  request?(request: Request): boolean
  /** The number of jobs that ended in the measured phase, by cause. Called after `finish`. */
  ends?(): ReadonlyMap<string, number>
  /** What became of each job. Called after `finish`. */
  jobs?(): JobRow[]
  /** The invariant violations. Called after `finish`. */
  violations?(): Violation[]
}
