/**
 * The state shared by all simulator components in a run: which nodes are online, the latency between them, their access
 * links, and packet loss.
 */
import type { Schedule } from './churn/schedule.ts'
import { Kernel } from './kernel.ts'
import { Collector } from './metrics/collector.ts'
import { NodeDraws } from './net/draws.ts'
import type { Latency } from './net/latency.ts'
import { AccessLinks } from './net/links.ts'
import { Partitions } from './net/partitions.ts'
import { createLatency, placeNodes } from './scenario/placement.ts'
import { Routes, type Tunnel } from './net/routes.ts'
import { TrafficCounters } from './net/traffic.ts'
import { WireBytes } from './net/wire.ts'
import type { Watch, World } from './part.ts'
import type { Traffic } from './net/traffic.ts'
import { Purpose, Stream } from './math/random.ts'
import type { LoadedModules } from './scenario/modules.ts'
import { durationMs, nodeCount, type Scenario } from './scenario/scenario.ts'
import { TraceHash } from './trace.ts'

/** Receives everything that happens in a run; for replays and for the comparison of two runs. */
export interface TraceListener {
  event(atMs: number, kind: number, node: number, a: number, b: number): void
  /** Receives an outcome that a simulator component adds to the trace hash, such as a job start. */
  fact(atMs: number, kind: number, node: number, value: number): void
  note?(atMs: number, node: number, text: () => string): void
}

/** `scheduleFor` is called once the nodes have their regions. */
export interface RunWorldOptions {
  scenario: Scenario
  seed: number
  modules?: LoadedModules
  scheduleFor: (region: Uint16Array) => Schedule
  listener?: TraceListener | undefined
}

/** The `World` of one run, built from its scenario and seed. */
export class RunWorld implements World {
  readonly scenario: Scenario
  readonly seed: number
  readonly nodes: number
  readonly modules: LoadedModules
  readonly schedule: Schedule
  readonly kernel = new Kernel()
  readonly latency: Latency
  readonly links: AccessLinks
  readonly metrics: Collector
  readonly online: Uint8Array
  /** The number of times that each node has been replaced by a new identity. */
  readonly identity: Int32Array
  readonly classOf: Uint16Array
  readonly region: Uint16Array
  /** 1 for nodes behind NAT, which may need a relay. */
  readonly relay: Uint8Array
  readonly udp: Uint8Array
  readonly partitions: Partitions
  readonly hash = new TraceHash()
  /** The observer module's callbacks. */
  readonly watch: Watch = {}
  readonly listener: TraceListener | undefined
  readonly traffic: TrafficCounters
  readonly wire: WireBytes | undefined
  #measuring = false
  #streams: Stream[][] = []
  #hasLinkLimits: boolean
  #lossThreshold: number
  #lossDraws: NodeDraws
  /** Undefined if all nodes are public. */
  #routes: Routes | undefined

  /** @throws NetworkError or ScheduleError if the scenario is impossible */
  constructor({ scenario, seed, modules = {}, scheduleFor, listener }: RunWorldOptions) {
    this.scenario = scenario
    this.seed = seed
    this.nodes = nodeCount(scenario)
    this.modules = modules
    this.listener = listener
    const placement = placeNodes(scenario, seed)
    this.classOf = placement.classOf
    this.region = placement.region
    this.relay = placement.relay
    this.udp = placement.udp
    this.schedule = scheduleFor(placement.region)
    this.online = new Uint8Array(this.nodes)
    for (const node of this.schedule.online) this.online[node] = 1
    this.identity = new Int32Array(this.nodes)
    this.latency = createLatency(scenario.network.latency, placement.region, seed, modules.latency)
    this.links = new AccessLinks(placement.upBytesPerMs, placement.downBytesPerMs)
    this.#hasLinkLimits = scenario.population.some(
      (each) => each.upBytesPerMs < Infinity || each.downBytesPerMs < Infinity
    )
    // Loss is sampled with 32-bit integers, so scale the loss rate by 2^32.
    this.#lossThreshold = scenario.network.loss * 4_294_967_296
    this.#lossDraws = new NodeDraws(this.#lossThreshold === 0 ? 0 : this.nodes, seed, Purpose.latency, 1)
    this.partitions = new Partitions(this.nodes, seed)
    if (this.relay.includes(1)) {
      const { udp, online, latency } = this
      const isCut = (a: number, b: number): boolean => this.isCut(a, b)
      this.#routes = new Routes({ udp, relayBytesPerMs: placement.relayBytesPerMs, online, latency, seed, isCut })
    }
    this.traffic = new TrafficCounters(this.nodes)
    this.wire = scenario.workload.jobs && new WireBytes(this.online, () => this.kernel.now)
    this.metrics = new Collector(durationMs(scenario), () => this.kernel.now)
  }

  /** Whether any node is behind NAT. */
  get hasRouters(): boolean {
    return this.#routes !== undefined
  }

  get measuring(): boolean {
    return this.#measuring
  }

  /** Begins the measured phase. */
  measure(): void {
    this.#measuring = true
    this.metrics.isMeasuring = true
    this.wire?.measure()
  }

  stream(purpose: Purpose, node = -1): Stream {
    const row = (this.#streams[purpose] ??= [])
    return (row[node + 1] ??= new Stream(this.seed, purpose, node))
  }

  deliver(from: number, to: number, bytes: number, traffic: Traffic, isReply = false): number {
    if (this.#measuring) this.traffic.sent(from, bytes, traffic)
    const arrivesAt =
      this.#isLost(from) || this.isCut(from, to)
        ? -1
        : this.relay[to] === 1
          ? this.#arrivalBehindNatMs(from, to, bytes, traffic, isReply)
          : this.#arrivalMs(from, to, bytes, this.latency.delayMs(from, to))
    if (!this.#measuring) return arrivesAt
    if (arrivesAt === -1) this.traffic.lost()
    else this.traffic.received(to, bytes, traffic)
    this.wire?.message(from, to, bytes, arrivesAt !== -1 && this.online[to] === 1)
    return arrivesAt
  }

  isCut(from: number, to: number): boolean {
    return this.partitions.hasActivePartition && this.partitions.isCut(from, to)
  }

  canDial(from: number, to: number): boolean {
    return !this.isCut(from, to) && (this.#routes?.canDial(from, to, this.kernel.now) ?? true)
  }

  tunnel(a: number, b: number): Tunnel | undefined {
    if (this.#routes !== undefined) return this.#routes.tunnel(a, b, this.kernel.now)
    return { isRelayed: false, delayMs: this.latency.delayMs(a, b) }
  }

  trace(kind: number, node: number, value: number): void {
    this.hash.fact(this.kernel.now, kind, node, value)
    this.listener?.fact(this.kernel.now, kind, node, value)
  }

  note(node: number, text: () => string): void {
    this.listener?.note?.(this.kernel.now, node, text)
    this.watch.decision?.(node, text())
  }

  #isLost(from: number): boolean {
    return this.#lossThreshold > 0 && this.#lossDraws.uint32(from) < this.#lossThreshold
  }

  /** The arrival time of a message at a node behind NAT. It goes through a relay unless the two have a direct path. */
  #arrivalBehindNatMs(from: number, to: number, bytes: number, traffic: Traffic, isReply: boolean): number {
    const routes = this.#routes as Routes
    const { now } = this.kernel
    const relay = routes.relayFor(from, to, traffic, isReply, now)
    if (relay === undefined) return -1
    if (relay === -1) return this.#arrivalMs(from, to, bytes, this.latency.delayMs(from, to))
    const { arrivedMs, passedMs } = routes.forwardingDelays(relay, from, bytes, now)
    if (this.#measuring) {
      this.traffic.relayed(relay, bytes)
      this.metrics.sample('relay_wait', passedMs - arrivedMs)
    }
    return this.#arrivalMs(from, to, bytes, passedMs + this.latency.delayMs(relay, to))
  }

  #arrivalMs(from: number, to: number, bytes: number, delayMs: number): number {
    const { now } = this.kernel
    if (!this.#hasLinkLimits) return now + Math.max(1, Math.round(delayMs))
    return Math.max(now + 1, Math.round(this.links.send(from, to, bytes, now, delayMs)))
  }
}
