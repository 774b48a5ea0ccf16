/**
 * A model of GossipSub in virtual time, with the rules and constants of @libp2p/gossipsub 17.1.1. The state of all
 * nodes is in arrays.
 *
 * The model leaves out:
 * - peer scores: all are 0, so opportunistic grafting never finds a better peer
 * - peer exchange and direct peers
 * - the limits on IHAVE, IWANT and IDONTWANT
 * - the fanout that a publisher remembers between two messages
 *
 * Nodes know the subscriptions of a peer as soon as they are connected.
 */
import { Connections, SUBSCRIBER_SEARCH_MS } from './connections.ts'
import type { GossipCore, GossipListener, GossipNetwork } from './core.ts'
import { GOSSIP_KINDS, GossipEvent, zeroCounts } from './core.ts'
import { GossipDraws } from './draws.ts'
import type { MeshRules } from '../scenario/modules.ts'
import { MeshManager } from './mesh.ts'
import { CustomMeshManager } from './own-mesh.ts'
import { MessageTable } from './messages.ts'
import { GOSSIPSUB, type GossipOptions } from '../scenario/gossip-options.ts'
import { MAX_TOPICS, Overlay } from './overlay.ts'
import { MAX_NODES, Router } from './router.ts'

export { GOSSIP_KINDS }

/** Settings of a model. */
export interface GossipModelOptions {
  nodes: number
  network: GossipNetwork
  /** The first of the kernel event kinds that are reserved for this model. */
  firstKind: number
  seed: number
  gossip?: Partial<GossipOptions>
  listener?: Partial<GossipListener>
  /** Custom rules that replace the heartbeat's mesh maintenance. */
  rules?: MeshRules | undefined
}

/** A model of all nodes. They have no connections until `start` or `up`. */
export class GossipModel {
  readonly options: Readonly<GossipOptions>
  readonly overlay: Overlay
  readonly messages: MessageTable
  readonly counts = zeroCounts()
  /** 1 for each node that receives messages and joins meshes, but never forwards anything. */
  readonly silent: Uint8Array
  /** Whether any node is silent. */
  hasSilent = false
  /** When each node last came online or changed its subscriptions, in ms. */
  readonly since: Float64Array
  /** Each topic's validation delay in ms before a message is forwarded. Overrides the option of the same name. */
  readonly validationMs: number[] = []
  /** Each node's heartbeat offset within the interval, in ms. */
  readonly phase: Float64Array
  /** The state that the components share. Its `arm(node)` schedules the node's next heartbeat. */
  #core: GossipCore
  #network: GossipNetwork
  #router: Router
  #mesh: MeshManager
  #connections: Connections
  #draws: GossipDraws
  #firstKind: number
  #isHeartbeatScheduled: Uint8Array
  #searchedAt: Float64Array
  #topics = new Map<string, number>()
  /** A cache of each topic's subscribers. An entry is cleared when they change. */
  #subscribers: Array<number[] | undefined> = []

  /** @throws RangeError if there are more nodes than an event can encode */
  constructor({ nodes, network, firstKind, seed, gossip, listener = {}, rules }: GossipModelOptions) {
    if (nodes > MAX_NODES) throw new RangeError(`${nodes} nodes; the gossip model takes at most ${MAX_NODES}`)
    this.options = { ...GOSSIPSUB, ...gossip }
    this.overlay = new Overlay(nodes, this.options.maxLinks)
    this.messages = new MessageTable(nodes, this.options.maxLinks)
    this.silent = new Uint8Array(nodes)
    this.since = new Float64Array(nodes)
    this.phase = new Float64Array(nodes)
    this.#isHeartbeatScheduled = new Uint8Array(nodes)
    this.#searchedAt = new Float64Array(nodes).fill(-Infinity)
    this.#draws = new GossipDraws(seed, nodes)
    this.#network = network
    this.#firstKind = firstKind
    for (let node = 0; node < nodes; node++) this.#drawPhase(node)
    this.#core = this.#makeCore(listener)
    this.#router = new Router(this.#core)
    this.#mesh = rules === undefined ? new MeshManager(this.#core) : new CustomMeshManager(this.#core, rules)
    this.#connections = new Connections(this.#core, (node, linkIndex, topic) =>
      this.#mesh.onSubscriber(node, linkIndex, topic)
    )
  }

  /** The number of topics. */
  get topics(): number {
    return this.#topics.size
  }

  /**
   * Returns a topic's index, and assigns the next one to a new topic.
   * @throws RangeError for more than 30 topics
   */
  topic(name: string): number {
    const index = this.#topics.get(name) ?? this.#topics.size
    if (index >= MAX_TOPICS)
      throw new RangeError(`no room for topic ${name}; the gossip model takes at most ${MAX_TOPICS} topics`)
    this.#topics.set(name, index)
    return index
  }

  /** Subscribes a node to a topic. */
  subscribe(node: number, topic: number): void {
    if (this.overlay.isSubscribed(node, topic)) return
    const { subscribed, maxLinks, degree, peer } = this.overlay
    subscribed[node] = (subscribed[node] as number) | (1 << topic)
    this.since[node] = this.#network.kernel.now
    this.#subscribers[topic] = undefined
    if (this.#network.online[node] === 0) return
    const begin = node * maxLinks
    const end = begin + (degree[node] as number)
    for (let linkIndex = begin; linkIndex < end; linkIndex++)
      this.#connections.announce(node, peer[linkIndex] as number, topic)
    this.#core.arm(node)
  }

  /** Unsubscribes a node from a topic. */
  unsubscribe(node: number, topic: number): void {
    if (!this.overlay.isSubscribed(node, topic)) return
    this.#mesh.leave(node, topic)
    const { subscribed } = this.overlay
    subscribed[node] = (subscribed[node] as number) & ~(1 << topic)
    this.#subscribers[topic] = undefined
  }

  /**
   * Connects `node` to `peer`, as if the connection predated the run. Returns false if they are already connected, or
   * if either has too many connections.
   */
  connect(node: number, peer: number): boolean {
    return this.#connections.connect(node, peer, false)
  }

  /** Connects all online nodes and forms their meshes, as if the network had been running before. */
  start(): void {
    for (let node = 0; node < this.overlay.nodes; node++) {
      if (this.#network.online[node] === 1) this.#connections.dial(node, true)
    }
    this.formMeshes()
  }

  /** Forms the meshes of all online nodes from their connections, and starts their heartbeats. */
  formMeshes(): void {
    for (let node = 0; node < this.overlay.nodes; node++) {
      if (this.#network.online[node] === 0) continue
      for (let topic = 0; topic < this.#topics.size; topic++) {
        if (this.overlay.isSubscribed(node, topic)) this.#mesh.form(node, topic)
      }
      this.#core.arm(node)
    }
  }

  /**
   * Publishes a message. The node need not be subscribed to the topic.
   * @param payload a caller-chosen ID for the content
   * @returns the slot that identifies the message in `onDelivery` until `onSettled`, or undefined if the node is
   * offline
   */
  publish(node: number, topic: number, bytes: number, payload: number): number | undefined {
    if (this.#network.online[node] === 0) return undefined
    const atMs = this.#network.kernel.now
    return this.#router.publish({ topic, bytes, publisher: node, payload, atMs })
  }

  /** Called when a node comes online, without connections. */
  up(node: number): void {
    this.#connections.forget(node)
    this.messages.forget(node)
    this.since[node] = this.#network.kernel.now
    this.#drawPhase(node)
    this.#connections.join(node)
    this.#core.arm(node)
  }

  /** Called when a node goes offline. With `isAnnounced` it tells its peers, otherwise it has crashed. */
  down(node: number, isAnnounced: boolean): void {
    this.#connections.onOffline(node, isAnnounced, false)
  }

  /** Called when a node hangs. Its connections stay open until a peer's ping times out. */
  hang(node: number): void {
    this.#connections.onOffline(node, false, true)
  }

  /** Called when a hung node resumes. */
  resume(node: number): void {
    this.since[node] = this.#network.kernel.now
    this.#connections.recheck(node)
    this.#core.arm(node)
  }

  /** Called when a partition begins or ends. */
  partition(isCut: boolean): void {
    if (isCut) this.#connections.suspectCut()
    else this.#connections.discoverAll()
  }

  /** Handles a kernel event. `kind` is relative to the model's `firstKind`. */
  handle(kind: number, node: number, a: number, b: number): void {
    switch (kind) {
      case GossipEvent.copy:
        return this.#router.onCopy(node, a, b)
      case GossipEvent.ihave:
        return this.#router.onIhave(node, a, b)
      case GossipEvent.iwant:
        return this.#router.onIwant(node, a, b)
      case GossipEvent.idontwant:
        return this.#router.onIdontwant(node, a, b)
      case GossipEvent.graft:
        return this.#mesh.onGraft(node, a, b)
      case GossipEvent.prune:
        return this.#mesh.onPrune(node, a, b)
      case GossipEvent.heartbeat:
        return this.#onHeartbeat(node)
      case GossipEvent.connected:
        return this.#connections.onConnected(node, a, b)
      case GossipEvent.check:
        return this.#connections.onCheck(node, a)
      case GossipEvent.subscription:
        return this.#connections.onSubscription(node, a, b)
      case GossipEvent.validated:
        return this.#router.onValidated(node, a, b)
      case GossipEvent.settle:
        return this.#router.onSettle(a)
      case GossipEvent.discover:
        return this.#connections.onDiscover(node)
    }
  }

  /**
   * Runs a node's heartbeat. Schedules the next one only if there may be more work; otherwise the next state change
   * schedules it.
   */
  #onHeartbeat(node: number): void {
    this.#isHeartbeatScheduled[node] = 0
    if (this.#network.online[node] === 0) return
    const topics = this.overlay.subscribed[node] as number
    let needsHeartbeat = false
    for (let topic = 0; topic < this.#topics.size; topic++) {
      if ((topics & (1 << topic)) === 0) continue
      const maintained = this.#mesh.maintain(node, topic)
      if (this.#router.emitGossip(node, topic)) needsHeartbeat = true
      if (maintained.due) needsHeartbeat = true
      if (maintained.peers < this.options.dLow && this.#findSubscriber(node, topic)) needsHeartbeat = true
    }
    if (this.options.dials > 0 && !this.#connections.hasEnough(node)) {
      this.#connections.dial(node, false)
      needsHeartbeat = true
    }
    if (needsHeartbeat) this.#core.arm(node)
  }

  /** Looks for another subscriber of a topic. Returns whether there may be one. */
  #findSubscriber(node: number, topic: number): boolean {
    const { now } = this.#network.kernel
    const subscribers = this.#subscribers[topic] ?? this.#listSubscribers(topic)
    if (this.options.dials === 0 || subscribers.length < 2 || this.overlay.isFull(node)) return false
    if (now - (this.#searchedAt[node] as number) >= SUBSCRIBER_SEARCH_MS) {
      this.#searchedAt[node] = now
      this.#connections.dialOneOf(node, subscribers)
    }
    return this.overlay.degree[node] !== subscribers.length - 1
  }

  #listSubscribers(topic: number): number[] {
    const subscribers: number[] = []
    for (let node = 0; node < this.overlay.nodes; node++)
      if (this.overlay.isSubscribed(node, topic)) subscribers.push(node)
    this.#subscribers[topic] = subscribers
    return subscribers
  }

  #drawPhase(node: number): void {
    const { heartbeatMs } = this.options
    this.phase[node] = heartbeatMs === Infinity ? 0 : this.#draws.below(node, heartbeatMs)
  }

  #makeCore(listener: Partial<GossipListener>): GossipCore {
    const { heartbeatMs } = this.options
    const nextBeat = (node: number, afterMs: number): number => {
      const phase = this.phase[node] as number
      return phase + (Math.floor((afterMs - phase) / heartbeatMs) + 1) * heartbeatMs
    }
    const noop = (): void => {}
    return {
      network: this.#network,
      options: this.options,
      overlay: this.overlay,
      messages: this.messages,
      draws: this.#draws,
      counts: this.counts,
      listener: { onDelivery: noop, onSettled: noop, onMeshGain: noop, onDecision: noop, ...listener },
      firstKind: this.#firstKind,
      silent: this.silent,
      since: this.since,
      validationMs: this.validationMs,
      nextBeat,
      suspect: (node, linkIndex) => this.#connections.suspect(node, linkIndex),
      arm: (node) => {
        if (this.#isHeartbeatScheduled[node] === 1 || heartbeatMs === Infinity) return
        this.#isHeartbeatScheduled[node] = 1
        const { kernel } = this.#network
        kernel.at(nextBeat(node, kernel.now), this.#firstKind + GossipEvent.heartbeat, node)
      }
    }
  }
}
