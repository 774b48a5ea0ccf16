/**
 * The GossipSub component (`Part`) of a simulation run, with its workload, metrics and silent mesh adversaries (nodes
 * that never forward messages). Swarm's protocol state machines also publish through it.
 */
import { REGIONS } from '../net/latency.ts'
import type { Part, World } from '../part.ts'
import type { Change, Request } from '../scenario/modules.ts'
import { Purpose, Stream } from '../math/random.ts'
import { nodeCount, type Scenario } from '../scenario/scenario.ts'
import { GossipMeasures } from './measures.ts'
import { GOSSIP_KINDS, GossipModel } from './model.ts'
import { GOSSIPSUB, type GossipOptions } from '../scenario/gossip-options.ts'
import { MAX_TOPICS } from './overlay.ts'
import { GOSSIP_METRICS } from '../metrics/gossip.ts'

/** This part's own event kinds, which follow those of the model. */
const PUBLISH = GOSSIP_KINDS
const PROBE = GOSSIP_KINDS + 1
const MEASURE = GOSSIP_KINDS + 2
const PROBE_INTERVAL_MS = 10_000
/** The ID of GossipSub's stream among the run-wide random streams. */
const RUN_STREAM = -101
/** The topic of the scenario's gossip workload. */
const WORKLOAD_TOPIC = 'workload'
/** The kinds of values ("facts") that this part records in the trace. */
const DELIVERED = 301
const PUBLISHED = 302

/** Called when a subscriber first receives a message. `payload` is the publisher's ID for the content. */
export type OnMessage = (node: number, topic: string, payload: number, publisher: number) => void

/** The state machines use `subscribe`, `publish` and `onMessage`, which work only after `start`. */
export class GossipPart implements Part {
  readonly name = 'gossip'
  readonly metrics = GOSSIP_METRICS
  readonly kinds = GOSSIP_KINDS + 3
  readonly kindNames = [
    'copy',
    'ihave',
    'iwant',
    'idontwant',
    'graft',
    'prune',
    'heartbeat',
    'connected',
    'check',
    'subscription',
    'validated',
    'settle',
    'discover',
    'publish',
    'probe',
    'measure'
  ]
  readonly factNames = { delivered: DELIVERED, published: PUBLISHED }
  onMessage: OnMessage = () => {}
  #baseOptions: Partial<GossipOptions>
  #world: World | undefined
  #model: GossipModel | undefined
  #measures: GossipMeasures | undefined
  #workloadStream: Stream | undefined
  #firstKind = 0
  #topicNames: string[] = []

  /** @param base defaults for the options that the scenario's `protocol.gossip` does not set @default GOSSIPSUB */
  constructor(base: Partial<GossipOptions> = GOSSIPSUB) {
    this.#baseOptions = base
  }

  /** @throws Error if accessed before `start` */
  get model(): GossipModel {
    if (this.#model === undefined)
      throw new Error('the gossip part has not started; list it before the parts that use it')
    return this.#model
  }

  start(world: World, firstKind: number): void {
    const { scenario, nodes, seed, kernel } = world
    this.#world = world
    this.#firstKind = firstKind
    const model = new GossipModel({
      nodes,
      network: world,
      firstKind,
      seed,
      gossip: { ...this.#baseOptions, ...scenario.protocol.gossip },
      rules: world.modules.mesh?.(),
      listener: {
        onDelivery: (node, slot, hops) => this.#onDelivery(node, slot, hops),
        onSettled: (slot) => this.#measures?.onSettled(slot),
        onMeshGain: (node, topic) => this.#measures?.onMeshGain(node, topic),
        onDecision: (node, text) => world.note(node, text)
      }
    })
    this.#model = model
    this.#measures = new GossipMeasures(world, model)
    this.#chooseSilent(world, model)
    const { gossip } = scenario.workload
    if (gossip !== undefined || scenario.modules.workload !== undefined) {
      for (let node = 0; node < nodes; node++) this.subscribe(node, WORKLOAD_TOPIC)
    }
    model.since.fill(-Infinity)
    model.start()
    const { initMs, transitionMs } = scenario.phases
    kernel.at(PROBE_INTERVAL_MS, firstKind + PROBE)
    kernel.at(initMs + transitionMs, firstKind + MEASURE)
    // Publish only after the initial phase, when the meshes have formed.
    if (gossip !== undefined) this.#publishLater(initMs, gossip.everyMs)
  }

  handle(kind: number, node: number, a: number, b: number): void {
    if (kind < GOSSIP_KINDS) this.#model?.handle(kind, node, a, b)
    else if (kind === PUBLISH) this.#publishRandom()
    else if (kind === PROBE) this.#probe()
    else this.#measures?.restart()
  }

  onChange(node: number, change: Change): void {
    const { model } = this
    if (change === 'up') model.up(node)
    else if (change === 'resume') model.resume(node)
    else {
      this.#measures?.onNodeOffline(node)
      if (change === 'hang') model.hang(node)
      else model.down(node, change === 'leave')
    }
  }

  onPartition(isCut: boolean): void {
    this.#measures?.onPartition(isCut)
    this.model.partition(isCut)
  }

  request(request: Request): boolean {
    if (request.kind !== 'gossip') return false
    this.publish(request.node, WORKLOAD_TOPIC, request.sizeBytes, 0)
    return true
  }

  finish(): void {
    this.#measures?.flush()
  }

  /**
   * Estimates the memory use. Each node needs 8 bytes per link, 8 more per link and topic (mesh and backoff), 3 per
   * message, and about 40 of fixed state.
   */
  bytesFor(scenario: Scenario): number {
    const { maxLinks } = { ...GOSSIPSUB, ...this.#baseOptions, ...scenario.protocol.gossip }
    const { gossip, jobs } = scenario.workload
    const offerTopics = jobs === undefined ? 0 : REGIONS.length * scenario.population.filter(({ gpu }) => gpu).length
    const topics = Math.min(MAX_TOPICS, 1 + offerTopics)
    const messages = gossip === undefined ? 8 : Math.ceil(8_000 / gossip.everyMs) + 4
    return nodeCount(scenario) * (maxLinks * (8 + 8 * topics) + 3 * messages + 40)
  }

  /** Subscribes a node to a topic. There can be at most 30 topics. */
  subscribe(node: number, topic: string): void {
    this.model.subscribe(node, this.#topic(topic))
  }

  unsubscribe(node: number, topic: string): void {
    this.model.unsubscribe(node, this.#topic(topic))
  }

  /**
   * Publishes a message. `onMessage` is called with `payload` when each subscriber first receives it.
   * @returns false if the node is offline
   */
  publish(node: number, topic: string, bytes: number, payload: number): boolean {
    const slot = this.model.publish(node, this.#topic(topic), bytes, payload)
    if (slot === undefined) return false
    this.#measures?.published(slot)
    this.#world?.trace(PUBLISHED, node, payload)
    return true
  }

  #topic(name: string): number {
    const topic = this.model.topic(name)
    this.#topicNames[topic] = name
    return topic
  }

  #onDelivery(node: number, slot: number, hops: number): void {
    const { messages } = this.model
    const payload = messages.payload[slot] as number
    this.#world?.trace(DELIVERED, node, payload)
    this.#measures?.delivered(node, slot, hops)
    this.#world?.watch.message?.({
      node,
      publisher: messages.publisher[slot] as number,
      publishedAtMs: messages.publishedAt[slot] as number,
      message: slot,
      hops
    })
    this.onMessage(
      node,
      this.#topicNames[messages.topic[slot] as number] as string,
      payload,
      messages.publisher[slot] as number
    )
  }

  #publishRandom(): void {
    const world = this.#world as World
    const { gossip } = world.scenario.workload
    if (gossip === undefined) return
    const stream = this.#stream(world)
    for (let tries = 0; tries < 32; tries++) {
      const node = stream.below(world.nodes)
      if (world.online[node] === 0 || this.model.silent[node] === 1) continue
      this.publish(node, WORKLOAD_TOPIC, gossip.sizeBytes, 0)
      break
    }
    this.#publishLater(world.kernel.now, gossip.everyMs)
  }

  #publishLater(fromMs: number, everyMs: number): void {
    const world = this.#world as World
    const delay = Math.max(1, Math.round(this.#stream(world).exponential() * everyMs))
    world.kernel.at(fromMs + delay, this.#firstKind + PUBLISH)
  }

  #stream(world: World): Stream {
    this.#workloadStream ??= new Stream(world.seed, Purpose.workload, RUN_STREAM)
    return this.#workloadStream
  }

  #probe(): void {
    const world = this.#world as World
    this.#measures?.probe()
    world.kernel.after(PROBE_INTERVAL_MS, this.#firstKind + PROBE)
  }

  #chooseSilent(world: World, model: GossipModel): void {
    for (const adversary of world.scenario.adversaries) {
      if (adversary.kind !== 'silent-mesh') continue
      const nodes = new Stream(world.seed, Purpose.adversary, RUN_STREAM).shuffle(
        Array.from({ length: world.nodes }, (_, i) => i)
      )
      for (const node of nodes.slice(0, Math.round(adversary.part * world.nodes))) model.silent[node] = 1
      model.hasSilent = true
    }
  }
}
