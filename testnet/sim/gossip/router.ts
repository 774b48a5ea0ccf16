/**
 * Sends messages through the mesh, and handles IHAVE, IWANT and IDONTWANT. This is the model's hot path. A "copy" is
 * one transmission of a message to a peer, and a "slot" is a message's index in the message table.
 *
 * An IHAVE or IDONTWANT has no effect if its receiver already has the message, so its bytes are counted but no event is
 * scheduled.
 */
import { type GossipCore, GossipEvent, sendControl } from './core.ts'
import type { MessageTable, MessageToPublish } from './messages.ts'
import { GOSSIP_BYTES, type GossipOptions } from '../scenario/gossip-options.ts'
import type { Overlay } from './overlay.ts'

/** A copy's event packs the sender and the hop count into one number. */
const HOPS_SHIFT = 24
const FROM_MASK = (1 << HOPS_SHIFT) - 1
const MAX_HOPS = 127
/** The maximum node count that this packing allows. */
export const MAX_NODES = FROM_MASK

/**
 * Sends and receives the messages of all nodes. `core.arm(node)` schedules a node's next heartbeat, and `core.silent`
 * marks the adversaries that never forward.
 */
export class Router {
  #core: GossipCore
  #overlay: Overlay
  #messages: MessageTable
  #options: Readonly<GossipOptions>
  /** A scratch buffer for selecting among one node's peers. */
  #selectedPeers: Int32Array

  constructor(core: GossipCore) {
    this.#core = core
    this.#overlay = core.overlay
    this.#messages = core.messages
    this.#options = core.options
    this.#selectedPeers = new Int32Array(core.overlay.maxLinks)
  }

  /** Sends a new message to the same peers as @libp2p/gossipsub would. Returns its slot. */
  publish(message: MessageToPublish): number {
    const { topic, bytes, publisher } = message
    const slot = this.#messages.open(message, bytes >= this.#options.idontwantBytes)
    const count = this.#selectPublishTargets(publisher, topic)
    this.#core.counts.published++
    for (let i = 0; i < count; i++) this.#send(publisher, slot, this.#selectedPeers[i] as number, 1)
    this.#core.arm(publisher)
    this.#settleAt(slot, message.atMs + this.#cachedMs())
    return slot
  }

  /** Called when a copy arrives. */
  onCopy(node: number, slot: number, packed: number): void {
    const { counts, network, listener } = this.#core
    const messages = this.#messages
    messages.inFlight[slot] = (messages.inFlight[slot] as number) - 1
    if (network.online[node] === 0) {
      counts.lost++
      return
    }
    const { now } = network.kernel
    // 0 if the node lacks the message, otherwise 1 + the ms from publication to arrival.
    const receivedValue = (messages.received[slot] as Uint16Array)[node] as number
    if (receivedValue !== 0 && now - (messages.publishedAt[slot] as number) - receivedValue < this.#options.seenTtlMs) {
      counts.duplicates++
      messages.duplicates[slot] = (messages.duplicates[slot] as number) + 1
      return
    }
    const from = packed & FROM_MASK
    const hops = packed >>> HOPS_SHIFT
    if (!this.#accepts(node, from, messages.topic[slot] as number)) {
      counts.lost++
      return
    }
    messages.record(slot, node, now, hops)
    counts.deliveries++
    listener.onDelivery(node, slot, hops)
    if (this.#core.silent[node] === 1) return
    if (messages.refused[slot] !== undefined) this.#sendIdontwants(node, slot, from)
    const validationMs = this.#core.validationMs[messages.topic[slot] as number] ?? this.#options.validationMs
    if (validationMs === 0) this.#forward(node, slot, from, hops)
    else {
      messages.inFlight[slot] = (messages.inFlight[slot] as number) + 1
      network.kernel.at(now + validationMs, this.#core.firstKind + GossipEvent.validated, node, slot, packed)
    }
    if (this.#options.heartbeatMs !== Infinity) this.#core.arm(node)
  }

  /** Called when a node has validated a message. */
  onValidated(node: number, slot: number, packed: number): void {
    this.#messages.inFlight[slot] = (this.#messages.inFlight[slot] as number) - 1
    if (this.#core.network.online[node] === 1) this.#forward(node, slot, packed & FROM_MASK, packed >>> HOPS_SHIFT)
  }

  /** Called when an IHAVE from `from` arrives: requests the message if the node does not have it. */
  onIhave(node: number, slot: number, from: number): void {
    const { counts, network } = this.#core
    const messages = this.#messages
    messages.inFlight[slot] = (messages.inFlight[slot] as number) - 1
    if (network.online[node] === 0 || this.#core.silent[node] === 1 || messages.has(slot, node)) return
    if (!this.#overlay.isSubscribed(node, messages.topic[slot] as number)) return
    counts.iwants++
    const sent = sendControl(this.#core, GossipEvent.iwant, node, from, GOSSIP_BYTES.iwant + GOSSIP_BYTES.id, slot)
    if (sent) messages.inFlight[slot] = (messages.inFlight[slot] as number) + 1
  }

  /** Called when an IWANT from `from` arrives: sends the message if it is still in the cache. */
  onIwant(node: number, slot: number, from: number): void {
    const { network, silent } = this.#core
    const messages = this.#messages
    messages.inFlight[slot] = (messages.inFlight[slot] as number) - 1
    if (network.online[node] === 0 || silent[node] === 1 || !messages.has(slot, node)) return
    const { heartbeatMs, historyLength } = this.#options
    const cachedUntilMs = this.#core.nextBeat(node, messages.receivedAt(slot, node)) + (historyLength - 1) * heartbeatMs
    const linkIndex = this.#overlay.find(node, from)
    if (network.kernel.now >= cachedUntilMs || linkIndex < 0) return
    this.#send(node, slot, from, ((messages.hops[slot] as Uint8Array)[node] as number) + 1)
  }

  /** Called when an IDONTWANT from `from` arrives. */
  onIdontwant(node: number, slot: number, from: number): void {
    const messages = this.#messages
    messages.inFlight[slot] = (messages.inFlight[slot] as number) - 1
    const linkIndex = this.#overlay.find(node, from)
    if (linkIndex < 0 || this.#core.network.online[node] === 0) return
    messages.refuse(slot, node, linkIndex - node * this.#overlay.maxLinks)
  }

  /** Frees a message's slot if no node caches it any more. Otherwise checks again later. */
  onSettle(slot: number): void {
    const { now } = this.#core.network.kernel
    const cachedUntilMs = (this.#messages.lastAt[slot] as number) + this.#cachedMs()
    if ((this.#messages.inFlight[slot] as number) > 0 || cachedUntilMs > now) {
      return this.#settleAt(slot, Math.max(cachedUntilMs, now + 1_000))
    }
    this.#core.listener.onSettled(slot)
    this.#messages.close(slot)
  }

  /**
   * At a heartbeat, sends IHAVE for recent messages to peers outside the mesh. Returns whether the next heartbeat must
   * do so too.
   */
  emitGossip(node: number, topic: number): boolean {
    const { kernel } = this.#core.network
    const { dLazy, gossipFactor, heartbeatMs, historyGossip } = this.#options
    const active = this.#messages.active[topic]
    if (active === undefined || active.length === 0 || this.#core.silent[node] === 1) return false
    const oldest = kernel.now - historyGossip * heartbeatMs
    const recent: number[] = []
    let newest = -1
    for (const slot of active) {
      if (!this.#messages.has(slot, node)) continue
      const receivedMs = this.#messages.receivedAt(slot, node)
      if (receivedMs >= oldest) recent.push(slot)
      if (receivedMs > newest) newest = receivedMs
    }
    if (recent.length === 0) return false
    const count = this.#collectSubscribers(node, topic, false)
    const target = Math.min(count, Math.max(dLazy, Math.trunc(gossipFactor * count)))
    this.#core.draws.shuffle(node, this.#selectedPeers, count, target)
    for (let i = 0; i < target; i++) this.#sendIhave(node, this.#selectedPeers[i] as number, recent)
    return newest >= oldest + heartbeatMs
  }

  /** Sends one IHAVE with the ids of all these messages. */
  #sendIhave(node: number, peer: number, recent: readonly number[]): void {
    const { counts, network } = this.#core
    const bytes = GOSSIP_BYTES.ihave + recent.length * GOSSIP_BYTES.id
    counts.ihaves++
    counts.controlBytes += bytes
    const arrivalMs = network.deliver(node, peer, bytes, 'control', true)
    if (arrivalMs < 0) return
    for (const slot of recent) {
      if (this.#messages.has(slot, peer)) continue
      this.#messages.inFlight[slot] = (this.#messages.inFlight[slot] as number) + 1
      network.kernel.at(arrivalMs, this.#core.firstKind + GossipEvent.ihave, peer, slot, node)
    }
  }

  #sendIdontwants(node: number, slot: number, from: number): void {
    const { counts, network, firstKind } = this.#core
    const lists = this.#overlay.meshes[this.#messages.topic[slot] as number]
    if (lists === undefined) return
    const bytes = GOSSIP_BYTES.idontwant + GOSSIP_BYTES.id
    const begin = node * lists.width
    const end = begin + (lists.sizes[node] as number)
    for (let i = begin; i < end; i++) {
      const to = lists.peers[i] as number
      if (to === from) continue
      counts.idontwants++
      counts.controlBytes += bytes
      const arrivalMs = network.deliver(node, to, bytes, 'control', true)
      if (arrivalMs < 0 || this.#messages.has(slot, to)) continue
      this.#messages.inFlight[slot] = (this.#messages.inFlight[slot] as number) + 1
      network.kernel.at(arrivalMs, firstKind + GossipEvent.idontwant, to, slot, node)
    }
  }

  #forward(node: number, slot: number, from: number, hops: number): void {
    const lists = this.#overlay.meshes[this.#messages.topic[slot] as number]
    if (lists === undefined) return
    const begin = node * lists.width
    const end = begin + (lists.sizes[node] as number)
    const nextHops = hops < MAX_HOPS ? hops + 1 : hops
    for (let i = begin; i < end; i++) {
      const to = lists.peers[i] as number
      if (to !== from) this.#send(node, slot, to, nextHops)
    }
  }

  #send(node: number, slot: number, to: number, hops: number): void {
    const { counts, network, firstKind } = this.#core
    const messages = this.#messages
    if (messages.refused[slot] !== undefined && this.#isRefused(node, slot, to)) {
      counts.avoided++
      return
    }
    counts.copies++
    const arrivalMs = network.deliver(node, to, (messages.bytes[slot] as number) + GOSSIP_BYTES.message, 'gossip', true)
    if (arrivalMs < 0) {
      counts.lost++
      const linkIndex = this.#overlay.find(node, to)
      if (linkIndex >= 0) this.#core.suspect(node, linkIndex)
      return
    }
    messages.inFlight[slot] = (messages.inFlight[slot] as number) + 1
    network.kernel.at(arrivalMs, firstKind + GossipEvent.copy, to, slot, node | (hops << HOPS_SHIFT))
  }

  #isRefused(node: number, slot: number, to: number): boolean {
    const linkIndex = this.#overlay.find(node, to)
    return linkIndex >= 0 && this.#messages.isRefused(slot, node, linkIndex - node * this.#overlay.maxLinks)
  }

  /** Fills `#selectedPeers` with the peers that a publisher sends to, and returns their count. */
  #selectPublishTargets(node: number, topic: number): number {
    const { d, floodPublish } = this.#options
    const inMesh = this.#overlay.meshSize(node, topic)
    if (floodPublish) return this.#collectSubscribers(node, topic, true)
    const nonMeshCount = inMesh < d ? this.#collectSubscribers(node, topic, false) : 0
    this.#core.draws.shuffle(node, this.#selectedPeers, nonMeshCount, d - inMesh)
    let count = Math.min(nonMeshCount, Math.max(0, d - inMesh))
    for (let i = 0; i < inMesh; i++) this.#selectedPeers[count++] = this.#overlay.meshPeer(node, topic, i)
    return count
  }

  /**
   * Fills `#selectedPeers` with a topic's connected subscribers, optionally including mesh peers, and returns their
   * count.
   */
  #collectSubscribers(node: number, topic: number, withMesh: boolean): number {
    const { peer, maxLinks, degree } = this.#overlay
    const begin = node * maxLinks
    const end = begin + (degree[node] as number)
    let count = 0
    for (let linkIndex = begin; linkIndex < end; linkIndex++) {
      if (!withMesh && this.#overlay.isInMesh(linkIndex, topic)) continue
      const to = peer[linkIndex] as number
      if (this.#overlay.isSubscribed(to, topic)) this.#selectedPeers[count++] = to
    }
    return count
  }

  /** Whether a node accepts a new copy. It must be subscribed, and must have a connection to the sender. */
  #accepts(node: number, from: number, topic: number): boolean {
    if (!this.#overlay.isSubscribed(node, topic)) return false
    const { pingMs, pingTimeoutMs } = this.#options
    // The connection can be missing only if the node was recently offline and the peer has not noticed yet.
    const isRecent = this.#core.network.kernel.now - (this.#core.since[node] as number) < 2 * (pingMs + pingTimeoutMs)
    return !isRecent || this.#overlay.find(node, from) >= 0
  }

  /** How long a message may stay cached after its latest first delivery. */
  #cachedMs(): number {
    const { heartbeatMs, historyLength } = this.#options
    return heartbeatMs === Infinity ? 1_000 : (historyLength + 1) * heartbeatMs
  }

  #settleAt(slot: number, atMs: number): void {
    this.#core.network.kernel.at(atMs, this.#core.firstKind + GossipEvent.settle, 0, slot, 0)
  }
}
