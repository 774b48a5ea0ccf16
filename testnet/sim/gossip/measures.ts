/**
 * Collects the metrics of a GossipSub model, which `metrics/gossip.ts` defines. A "slot" is a message's index in the
 * message table. A "silent" node is an adversary that never forwards messages. The model's `since` holds when each node
 * last came online or changed its subscriptions.
 */
import type { World } from '../part.ts'
import { type GossipCounts, zeroCounts } from './core.ts'
import type { GossipModel } from './model.ts'

/** The maximum number of nodes whose meshes a probe samples. */
const MAX_PROBED_NODES = 2_000
/** A bit mask with both sides of a partition set. */
const BOTH_SIDES = 3

/** Forwards a model's measurements to the run's metrics recorder. */
export class GossipMeasures {
  #world: World
  #model: GossipModel
  /** The counts that were already recorded, or that predate the measured phase. */
  #recorded: GossipCounts = zeroCounts()
  /** Whether each message slot was published in the measured phase. */
  #isMeasured: boolean[] = []
  /** The time at which a mesh fell below `dLow` peers because one went offline. Keyed by topic * nodes + node. */
  #undersizedSince = new Map<number, number>()
  /** Each node's side in the last partition: 0 for the side of node 0, otherwise 1. */
  #sides: Uint8Array | undefined
  /** When that partition ended. -1 while it lasts, and after a message has reached both sides again. */
  #healedAt = -1

  constructor(world: World, model: GossipModel) {
    this.#world = world
    this.#model = model
  }

  /** Called when a message is published. */
  published(slot: number): void {
    this.#isMeasured[slot] = this.#world.measuring
  }

  /**
   * Called when a node receives a message for the first time since it came online. Only nodes that have been online
   * since its publication count, because a node that rejoins receives old messages again.
   */
  delivered(node: number, slot: number, hops: number): void {
    if (this.#isMeasured[slot] !== true || this.#model.silent[node] === 1) return
    const publishedAt = this.#model.messages.publishedAt[slot] as number
    if ((this.#model.since[node] as number) > publishedAt) return
    const { metrics, kernel } = this.#world
    metrics.sample('gossip_latency', kernel.now - publishedAt)
    metrics.sample('gossip_hops', hops)
  }

  /**
   * Called when a message has expired from all caches. It should have reached all honest subscribers that stayed online
   * from its publication until now. Nodes that joined later or left do not count.
   */
  onSettled(slot: number): void {
    if (this.#isMeasured[slot] !== true) return
    const { messages, overlay, silent, since } = this.#model
    const { metrics, online, nodes } = this.#world
    const publishedAt = messages.publishedAt[slot] as number
    const received = messages.received[slot] as Uint16Array
    const bit = 1 << (messages.topic[slot] as number)
    const publisher = messages.publisher[slot] as number
    let expected = 0
    let reached = 0
    let maxLatencyMs = 0
    let sides = 0
    for (let node = 0; node < nodes; node++) {
      if (((overlay.subscribed[node] as number) & bit) === 0 || online[node] === 0 || silent[node] === 1) continue
      if (node === publisher || (since[node] as number) > publishedAt) continue
      expected++
      sides |= 1 << (this.#sides?.[node] ?? 0)
      // 0 if the node lacks the message, otherwise 1 + its latency in ms.
      const value = received[node] as number
      if (value === 0) continue
      reached++
      if (value - 1 > maxLatencyMs) maxLatencyMs = value - 1
    }
    metrics.count('gossip_expected', expected)
    metrics.count('gossip_delivered', reached)
    if (expected > 0) metrics.sample('gossip_reach', reached / expected)
    if (reached > 0) metrics.sample('gossip_latency_last', maxLatencyMs)
    if (this.#healedAt === -1 || publishedAt < this.#healedAt || reached < expected || sides !== BOTH_SIDES) return
    metrics.sample('healing_time', publishedAt + maxLatencyMs - this.#healedAt)
    this.#healedAt = -1
  }

  /** Called when a partition begins or ends. */
  onPartition(isCut: boolean): void {
    const { nodes, kernel } = this.#world
    this.#healedAt = isCut ? -1 : kernel.now
    if (isCut) this.#sides = Uint8Array.from({ length: nodes }, (_, node) => (this.#world.isCut(0, node) ? 1 : 0))
  }

  /**
   * Called when a node goes offline, to find the meshes that are now too small. `online` is already updated, but the
   * connections are not.
   */
  onNodeOffline(node: number): void {
    const { overlay, options } = this.#model
    const { nodes, online, kernel } = this.#world
    const begin = node * overlay.maxLinks
    const end = begin + (overlay.degree[node] as number)
    for (let topic = 0; overlay.subscribed[node] !== 0 && topic < this.#model.topics; topic++) {
      this.#undersizedSince.delete(topic * nodes + node)
      for (let linkIndex = begin; linkIndex < end; linkIndex++) {
        const peer = overlay.peer[linkIndex] as number
        const reverseLink = online[peer] === 1 ? overlay.find(peer, node) : -1
        if (reverseLink < 0 || !overlay.isInMesh(reverseLink, topic)) continue
        const key = topic * nodes + peer
        if (this.#undersizedSince.has(key) || overlay.liveMeshSize(peer, topic, online) >= options.dLow) continue
        this.#undersizedSince.set(key, kernel.now)
      }
    }
  }

  /** Called when a mesh gains a peer. */
  onMeshGain(node: number, topic: number): void {
    const { nodes, online, kernel, metrics } = this.#world
    const key = topic * nodes + node
    const since = this.#undersizedSince.get(key)
    if (since === undefined) return
    if (this.#model.overlay.liveMeshSize(node, topic, online) < this.#model.options.dLow) return
    this.#undersizedSince.delete(key)
    metrics.sample('remesh_time', kernel.now - since)
  }

  /** Records the sizes of meshes. */
  probe(): void {
    const { nodes, online, metrics } = this.#world
    const { overlay, silent } = this.#model
    const stride = Math.max(1, Math.ceil(nodes / MAX_PROBED_NODES))
    let sum = 0
    let probed = 0
    for (let node = 0; node < nodes; node += stride) {
      if (online[node] === 0 || silent[node] === 1) continue
      for (let topic = 0; topic < this.#model.topics; topic++) {
        if (!overlay.isSubscribed(node, topic)) continue
        const size = overlay.meshSize(node, topic)
        metrics.sample('mesh_degree', size)
        if (this.#model.hasSilent && size > 0)
          metrics.sample('mesh_adversarial', this.#countSilentPeers(node, topic) / size)
        sum += size
        probed++
      }
    }
    if (probed > 0) metrics.series('mesh_degree_mean', sum / probed)
    this.flush()
  }

  /** Called when the measured phase begins, to exclude all earlier counts. */
  restart(): void {
    this.#recorded = { ...this.#model.counts }
  }

  /** Records the counts since the last call. */
  flush(): void {
    const current = this.#model.counts
    const previous = this.#recorded
    this.restart()
    if (!this.#world.measuring) return
    const { metrics } = this.#world
    const duplicates = current.duplicates - previous.duplicates
    metrics.count('gossip_published', current.published - previous.published)
    metrics.count('gossip_copies', duplicates + current.deliveries - previous.deliveries)
    metrics.count('gossip_duplicates', duplicates)
    metrics.count('gossip_control_bytes', current.controlBytes - previous.controlBytes)
    metrics.count('gossip_iwants', current.iwants - previous.iwants)
  }

  #countSilentPeers(node: number, topic: number): number {
    const { overlay, silent } = this.#model
    const begin = node * overlay.maxLinks
    const end = begin + (overlay.degree[node] as number)
    let count = 0
    for (let linkIndex = begin; linkIndex < end; linkIndex++) {
      if (overlay.isInMesh(linkIndex, topic)) count += silent[overlay.peer[linkIndex] as number] as number
    }
    return count
  }
}
