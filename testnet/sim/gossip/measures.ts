/** Measures a GossipSub model. The names of the metrics are those of `metrics/gossip.ts`. */
import type { Edition } from '../edition.ts'
import type { World } from '../part.ts'
import { type GossipCounts, noCounts } from './core.ts'
import type { GossipModel } from './model.ts'

/** A probe measures the meshes of at most this many nodes. */
const PROBED = 2_000
/** Bits for both sides of a partition. */
const BOTH = 3

/** Passes the measurements of a model on to the recorder of a run. */
export class GossipMeasures {
  #world: World
  #model: GossipModel
  #countsLateNodes: boolean
  /** Counts that were recorded already, or that are from before the measured phase. */
  #recorded: GossipCounts = noCounts()
  /** By slot: whether the message was published in the measured phase. */
  #counts: boolean[] = []
  /** Since when a mesh has had fewer than Dlo peers because one has gone. The key is topic * nodes + node. */
  #thinSince = new Map<number, number>()
  /** By node: 0 if it was on the same side of the last partition as node 0, else 1. */
  #sides: Uint8Array | undefined
  /** When that partition ended. -1 while it lasts, and after a message has reached both sides again. */
  #healedAt = -1

  /** @param edition of the metrics; in the first, nodes that came after a message was published count too */
  constructor(world: World, model: GossipModel, edition: Edition) {
    this.#world = world
    this.#model = model
    this.#countsLateNodes = edition === 1
  }

  /** Called when a message is published. */
  published(slot: number): void {
    this.#counts[slot] = this.#world.measuring
  }

  /**
   * Called when a node receives a message for the first time since it came online. Only nodes that have been online since
   * its publication count, as in `settled`: one that returns gets old messages once more.
   */
  delivered(node: number, slot: number, hops: number): void {
    if (this.#counts[slot] !== true || this.#model.silent[node] === 1) return
    const publishedAt = this.#model.messages.publishedAt[slot] as number
    if ((this.#model.since[node] as number) > publishedAt && !this.#countsLateNodes) return
    const { metrics, kernel } = this.#world
    metrics.sample('gossip_latency', kernel.now - publishedAt)
    metrics.sample('gossip_hops', hops)
  }

  /**
   * Called when no node keeps a message any more. It should have reached all honest subscribers that were online from
   * its publication until now. Nodes that came later or left do not count.
   */
  settled(slot: number): void {
    if (this.#counts[slot] !== true) return
    const { messages, overlay, silent, since } = this.#model
    const { metrics, online, nodes } = this.#world
    const publishedAt = messages.publishedAt[slot] as number
    const received = messages.received[slot] as Uint16Array
    const bit = 1 << (messages.topic[slot] as number)
    const publisher = messages.publisher[slot] as number
    let expected = 0
    let reached = 0
    let last = 0
    let sides = 0
    for (let node = 0; node < nodes; node++) {
      if (((overlay.subscribed[node] as number) & bit) === 0 || online[node] === 0 || silent[node] === 1) continue
      if (node === publisher || (since[node] as number) > publishedAt) continue
      expected++
      sides |= 1 << (this.#sides?.[node] ?? 0)
      const value = received[node] as number
      if (value === 0) continue
      reached++
      if (value - 1 > last) last = value - 1
    }
    metrics.count('gossip_expected', expected)
    metrics.count('gossip_delivered', reached)
    if (expected > 0) metrics.sample('gossip_reach', reached / expected)
    if (reached > 0) metrics.sample('gossip_latency_last', last)
    if (this.#healedAt === -1 || publishedAt < this.#healedAt || reached < expected || sides !== BOTH) return
    metrics.sample('healing_time', publishedAt + last - this.#healedAt)
    this.#healedAt = -1
  }

  /** Called when a partition begins or ends. */
  cut(isCut: boolean): void {
    const { nodes, kernel } = this.#world
    this.#healedAt = isCut ? -1 : kernel.now
    if (isCut) this.#sides = Uint8Array.from({ length: nodes }, (_, node) => (this.#world.isCut(0, node) ? 1 : 0))
  }

  /**
   * Called when a node goes offline: finds the meshes that are now too small. `online` has changed already, the
   * connections have not.
   */
  lost(node: number): void {
    const { overlay, options } = this.#model
    const { nodes, online, kernel } = this.#world
    const begin = node * overlay.maxLinks
    const end = begin + (overlay.degree[node] as number)
    for (let topic = 0; overlay.subscribed[node] !== 0 && topic < this.#model.topics; topic++) {
      this.#thinSince.delete(topic * nodes + node)
      for (let place = begin; place < end; place++) {
        const peer = overlay.peer[place] as number
        const back = online[peer] === 1 ? overlay.find(peer, node) : -1
        if (back < 0 || !overlay.isInMesh(back, topic)) continue
        const key = topic * nodes + peer
        if (this.#thinSince.has(key) || overlay.liveMeshSize(peer, topic, online) >= options.dLow) continue
        this.#thinSince.set(key, kernel.now)
      }
    }
  }

  /** Called when a mesh has a new peer. */
  gained(node: number, topic: number): void {
    const { nodes, online, kernel, metrics } = this.#world
    const key = topic * nodes + node
    const since = this.#thinSince.get(key)
    if (since === undefined) return
    if (this.#model.overlay.liveMeshSize(node, topic, online) < this.#model.options.dLow) return
    this.#thinSince.delete(key)
    metrics.sample('remesh_time', kernel.now - since)
  }

  /** Records the sizes of meshes. */
  probe(): void {
    const { nodes, online, metrics } = this.#world
    const { overlay, silent } = this.#model
    const stride = Math.max(1, Math.ceil(nodes / PROBED))
    let sum = 0
    let probed = 0
    for (let node = 0; node < nodes; node += stride) {
      if (online[node] === 0 || silent[node] === 1) continue
      for (let topic = 0; topic < this.#model.topics; topic++) {
        if (!overlay.isSubscribed(node, topic)) continue
        const size = overlay.meshSize(node, topic)
        metrics.sample('mesh_degree', size)
        if (this.#model.hasSilent && size > 0) metrics.sample('mesh_adversarial', this.#silentIn(node, topic) / size)
        sum += size
        probed++
      }
    }
    if (probed > 0) metrics.series('mesh_degree_mean', sum / probed)
    this.flush()
  }

  /** Called at the beginning of the measured phase: leaves out all earlier counts. */
  restart(): void {
    this.#recorded = { ...this.#model.counts }
  }

  /** Records the counts since the last call. */
  flush(): void {
    const now = this.#model.counts
    const before = this.#recorded
    this.restart()
    if (!this.#world.measuring) return
    const { metrics } = this.#world
    const duplicates = now.duplicates - before.duplicates
    metrics.count('gossip_published', now.published - before.published)
    metrics.count('gossip_copies', duplicates + now.deliveries - before.deliveries)
    metrics.count('gossip_duplicates', duplicates)
    metrics.count('gossip_control_bytes', now.controlBytes - before.controlBytes)
    metrics.count('gossip_iwants', now.iwants - before.iwants)
  }

  #silentIn(node: number, topic: number): number {
    const { overlay, silent } = this.#model
    const begin = node * overlay.maxLinks
    const end = begin + (overlay.degree[node] as number)
    let count = 0
    for (let place = begin; place < end; place++) {
      if (overlay.isInMesh(place, topic)) count += silent[overlay.peer[place] as number] as number
    }
    return count
  }
}
