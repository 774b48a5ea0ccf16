/**
 * A small world for tests of single parts: a real kernel and real random streams, constant latency, no loss, all nodes
 * online, and a recorder that keeps every value. `const world = new TestWorld({ nodes: 50, parts: [new KadPart()] })`,
 * then `world.run(60_000)`, then look at `world.metrics`.
 */
import { GOSSIPSUB } from './scenario/gossip-options.ts'
import { KAD_DHT } from './scenario/kad-options.ts'
import { Kernel } from './kernel.ts'
import type { Recorder } from './metrics/recorder.ts'
import { constantLatency, type Latency } from './net/latency.ts'
import { AccessLinks } from './net/links.ts'
import type { Part, Watch, World } from './part.ts'
import type { Tunnel } from './net/routes.ts'
import type { Traffic } from './net/traffic.ts'
import type { Change, LoadedModules } from './scenario/modules.ts'
import { Purpose, Stream } from './math/random.ts'
import { UNCONSTRAINED_NODE, type Scenario } from './scenario/scenario.ts'

/** Keeps every value, in the order in which they came. */
export class RawRecorder implements Recorder {
  readonly counts = new Map<string, number>()
  readonly samples = new Map<string, number[]>()
  readonly rows = new Map<string, Array<[atMs: number, value: number]>>()
  #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  count(name: string, by = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + by)
  }

  sample(name: string, value: number): void {
    const values = this.samples.get(name)
    if (values === undefined) this.samples.set(name, [value])
    else values.push(value)
  }

  series(name: string, value: number): void {
    const rows = this.rows.get(name)
    if (rows === undefined) this.rows.set(name, [[this.#now(), value]])
    else rows.push([this.#now(), value])
  }

  /** The value of a counter; 0 if nothing was counted. */
  counted(name: string): number {
    return this.counts.get(name) ?? 0
  }

  /** The values of a distribution. */
  sampled(name: string): number[] {
    return this.samples.get(name) ?? []
  }
}

export interface TestWorldOptions {
  nodes?: number
  seed?: number
  /** One way, between any two nodes. */
  latencyMs?: number
  /** Replaces `latencyMs`. */
  latency?: Latency
  parts?: readonly Part[]
  scenario?: Partial<Scenario>
  /** Whether a message between two nodes is lost. */
  isLost?: (from: number, to: number) => boolean
  measuring?: boolean
  modules?: LoadedModules
}

/** The world that parts see in a test, without churn, faults or access links. */
export class TestWorld implements World {
  readonly scenario: Scenario
  readonly seed: number
  readonly nodes: number
  readonly kernel = new Kernel()
  readonly latency: Latency
  readonly links: AccessLinks
  readonly metrics: RawRecorder
  readonly online: Uint8Array
  readonly identity: Int32Array
  readonly classOf: Uint16Array
  readonly region: Uint16Array
  readonly relay: Uint8Array
  readonly udp: Uint8Array
  measuring: boolean
  /** What parts added to the trace hash. */
  readonly traced: Array<[atMs: number, node: number, kind: number, value: number]> = []
  /** The remarks of parts for replays. */
  readonly notes: Array<[atMs: number, node: number, text: string]> = []
  readonly modules: LoadedModules
  readonly watch: Watch = {}
  /** Bytes sent, by class of traffic and node. */
  readonly sent: Record<Traffic, Float64Array>
  #parts: readonly Part[]
  #firstKinds: number[] = []
  #streams = new Map<string, Stream>()
  #isLost: (from: number, to: number) => boolean

  constructor(options: TestWorldOptions = {}) {
    const {
      nodes = 10,
      seed = 1,
      latencyMs = 50,
      latency,
      parts = [],
      isLost = () => false,
      measuring = true
    } = options
    this.scenario = testScenario(nodes, options.scenario)
    this.seed = seed
    this.modules = options.modules ?? {}
    this.nodes = nodes
    this.latency = latency ?? constantLatency(latencyMs)
    this.links = new AccessLinks(new Float64Array(nodes).fill(Infinity))
    this.metrics = new RawRecorder(() => this.kernel.now)
    this.online = new Uint8Array(nodes).fill(1)
    this.identity = new Int32Array(nodes)
    this.classOf = Uint16Array.from(
      this.scenario.population.flatMap(({ count }, index) => Array.from({ length: count }, () => index))
    )
    this.region = new Uint16Array(nodes)
    this.relay = new Uint8Array(nodes)
    this.udp = new Uint8Array(nodes)
    this.measuring = measuring
    this.sent = {
      dht: new Float64Array(nodes),
      gossip: new Float64Array(nodes),
      control: new Float64Array(nodes),
      data: new Float64Array(nodes)
    }
    this.#isLost = isLost
    this.#parts = parts
    let first = 1
    for (const part of parts) {
      this.#firstKinds.push(first)
      part.start(this, first)
      first += part.kinds
    }
  }

  get hasRouters(): boolean {
    return this.relay.includes(1)
  }

  stream(purpose: Purpose, node = -1): Stream {
    const key = `${purpose} ${node}`
    const known = this.#streams.get(key) ?? new Stream(this.seed, purpose, node)
    this.#streams.set(key, known)
    return known
  }

  deliver(from: number, to: number, bytes: number, traffic: Traffic): number {
    const sent = this.sent[traffic]
    sent[from] = (sent[from] as number) + bytes
    return this.#isLost(from, to) ? -1 : this.kernel.now + this.latency.delayMs(from, to)
  }

  isCut(): boolean {
    return false
  }

  canDial(): boolean {
    return true
  }

  tunnel(a: number, b: number): Tunnel | undefined {
    return { isRelayed: false, delayMs: this.latency.delayMs(a, b) }
  }

  note(node: number, text: () => string): void {
    this.notes.push([this.kernel.now, node, text()])
    this.watch.decision?.(node, text())
  }

  trace(kind: number, node: number, value: number): void {
    this.traced.push([this.kernel.now, node, kind, value])
  }

  /** Changes a node's state and tells the parts. */
  change(node: number, change: Change): void {
    this.online[node] = change === 'up' || change === 'resume' ? 1 : 0
    for (const part of this.#parts) part.onChange(node, change)
  }

  /** Runs all events up to and including `untilMs`. */
  run(untilMs: number): void {
    this.kernel.run(untilMs, (kind, node, a, b) => {
      let at = this.#parts.length - 1
      while ((this.#firstKinds[at] as number) > kind) at--
      const part = this.#parts[at] as Part
      part.handle(kind - (this.#firstKinds[at] as number), node, a, b)
    })
  }

  /** Lets the parts record what they report only at the end. */
  finish(): void {
    for (const part of this.#parts) part.finish()
  }
}

/** A scenario of one class of nodes, without churn, faults or workload. */
export function testScenario(nodes: number, own: Partial<Scenario> = {}): Scenario {
  return {
    name: 'test',
    level: 'S',
    seed: 1,
    phases: { initMs: 0, transitionMs: 0, measureMs: 60_000 },
    population: [{ name: 'node', count: nodes, ...UNCONSTRAINED_NODE }],
    churn: [],
    network: { latency: { type: 'constant', ms: 50 }, loss: 0 },
    protocol: { kad: { ...KAD_DHT }, gossip: { ...GOSSIPSUB } },
    workload: {},
    faults: [],
    adversaries: [],
    modules: {},
    ...own
  }
}
