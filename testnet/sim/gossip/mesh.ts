/**
 * Maintains the GossipSub meshes: grafts and prunes peers at each heartbeat, and handles GRAFT and PRUNE from others.
 * As in the specification, `d` is the target mesh size, `dLow` and `dHigh` are its bounds, and `dOut` is the minimum
 * number of outbound peers.
 */
import { type GossipCore, GossipEvent, sendControl } from './core.ts'
import { GOSSIP_BYTES } from '../scenario/gossip-options.ts'
import type { Overlay } from './overlay.ts'

/** A PRUNE event's value is its topic, plus this flag if the sender has unsubscribed. */
const UNSUBSCRIBED_FLAG = 64

/** The result of maintaining one mesh. */
export interface MaintenanceResult {
  /** Number of connected subscribers of the topic. If the mesh needed no change, only those in the mesh. */
  peers: number
  /** Whether the next heartbeat may have to change the mesh. */
  due: boolean
}

/** The result for a mesh that needs no change. */
function unchanged(peers: number): MaintenanceResult {
  return { peers, due: false }
}

/**
 * Maintains all meshes of a model. A link index is a connection's position in the overlay's arrays. `core.arm(node)`
 * schedules the node's next heartbeat.
 */
export class MeshManager {
  #core: GossipCore
  #overlay: Overlay
  /** Scratch buffers of link indices: one node's mesh peers, and the peers that it could graft. */
  #members: Int32Array
  #candidates: Int32Array

  constructor(core: GossipCore) {
    this.#core = core
    this.#overlay = core.overlay
    this.#members = new Int32Array(core.overlay.maxLinks)
    this.#candidates = new Int32Array(core.overlay.maxLinks)
  }

  /** Runs one topic's heartbeat maintenance, like `heartbeat()` in @libp2p/gossipsub when all scores are 0. */
  maintain(node: number, topic: number): MaintenanceResult {
    const { d, dLow, dHigh, dOut } = this.#core.options
    const current = this.#overlay.meshSize(node, topic)
    if (current >= dLow && current <= dHigh && this.#outboundInMesh(node, topic) >= dOut) return unchanged(current)
    const members = this.#collect(node, topic)
    let candidates = this.#candidateCount
    this.#core.draws.shuffle(node, this.#candidates, candidates)
    let size = members
    let grafted = 0
    if (size < dLow) {
      for (; grafted < candidates && size < d; grafted++, size++)
        this.graft(node, this.#candidates[grafted] as number, topic)
    }
    if (size > dHigh) size = this.#pruneExcess(node, topic, members)
    if (size >= dLow) {
      let missing = dOut - this.#outboundInMesh(node, topic)
      for (let i = grafted; i < candidates && missing > 0; i++) {
        const linkIndex = this.#candidates[i] as number
        if (!this.#overlay.isOutbound(linkIndex)) continue
        this.graft(node, linkIndex, topic)
        this.#candidates[i] = this.#candidates[--candidates] as number
        i--
        missing--
        size++
      }
    }
    return { peers: this.#subscriberCount, due: size < dLow && (candidates > grafted || this.#backedOffCount > 0) }
  }

  /**
   * Fills an undersized mesh immediately, at both ends of each connection, as if the network had already been running.
   */
  form(node: number, topic: number): void {
    const { d, dLow, dHigh } = this.#core.options
    let size = this.#collect(node, topic)
    if (size >= dLow) return
    const candidates = this.#candidateCount
    this.#core.draws.shuffle(node, this.#candidates, candidates)
    for (let i = 0; i < candidates && size < d; i++) {
      const linkIndex = this.#candidates[i] as number
      const peer = this.#overlay.peer[linkIndex] as number
      const reverseLink = this.#overlay.find(peer, node)
      if (reverseLink < 0 || this.#overlay.meshSize(peer, topic) >= dHigh) continue
      this.#overlay.setMesh(linkIndex, topic, true)
      this.#overlay.setMesh(reverseLink, topic, true)
      size++
    }
  }

  /** Called when a connected peer subscribes, or a subscriber connects. Grafts it at once if the mesh is too small. */
  onSubscriber(node: number, linkIndex: number, topic: number): void {
    if (this.#overlay.isInMesh(linkIndex, topic) || this.#isBackedOff(node, linkIndex, topic)) return
    if (this.#overlay.meshSize(node, topic) >= this.#core.options.dLow) return
    this.graft(node, linkIndex, topic)
  }

  /** Called when a GRAFT arrives. */
  onGraft(node: number, topic: number, from: number): void {
    const linkIndex = this.#overlay.find(node, from)
    if (linkIndex < 0 || this.#core.network.online[node] === 0 || !this.#overlay.isSubscribed(node, topic)) return
    if (this.#overlay.isInMesh(linkIndex, topic)) return
    const { now } = this.#core.network.kernel
    const { dHigh, pruneBackoffMs } = this.#core.options
    const isFull = this.#overlay.meshSize(node, topic) >= dHigh && !this.#overlay.isOutbound(linkIndex)
    if (isFull || now < this.#overlay.backoffEnd(linkIndex, topic)) {
      this.#overlay.setBackoff(linkIndex, topic, now + pruneBackoffMs)
      this.#report(
        node,
        () => `refuses ${from}'s GRAFT for topic ${topic}: ${isFull ? 'the mesh is full' : 'its backoff has not ended'}`
      )
      this.#sendPrune(node, from, topic)
      return
    }
    this.#overlay.setMesh(linkIndex, topic, true)
    this.#report(node, () => `takes ${from} into its mesh of topic ${topic}`)
    this.#core.arm(node)
    this.#core.listener.onMeshGain(node, topic)
    this.#core.listener.onMeshGain(from, topic)
  }

  /** Called when a PRUNE arrives. */
  onPrune(node: number, value: number, from: number): void {
    const topic = value % UNSUBSCRIBED_FLAG
    const linkIndex = this.#overlay.find(node, from)
    if (linkIndex < 0 || this.#core.network.online[node] === 0) return
    const { pruneBackoffMs, unsubscribeBackoffMs } = this.#core.options
    const backoffMs = value >= UNSUBSCRIBED_FLAG ? unsubscribeBackoffMs : pruneBackoffMs
    this.#overlay.setMesh(linkIndex, topic, false)
    this.#overlay.setBackoff(linkIndex, topic, this.#core.network.kernel.now + backoffMs)
    this.#core.arm(node)
  }

  /** Removes a node from its mesh when it unsubscribes, and tells its peers. */
  leave(node: number, topic: number): void {
    const { now } = this.#core.network.kernel
    const begin = node * this.#overlay.maxLinks
    const end = begin + (this.#overlay.degree[node] as number)
    for (let linkIndex = begin; linkIndex < end; linkIndex++) {
      if (!this.#overlay.isInMesh(linkIndex, topic)) continue
      this.#overlay.setMesh(linkIndex, topic, false)
      this.#overlay.setBackoff(linkIndex, topic, now + this.#core.options.unsubscribeBackoffMs)
      this.#sendPrune(node, this.#overlay.peer[linkIndex] as number, topic + UNSUBSCRIBED_FLAG)
    }
  }

  /** Results of the last `#collect`: the numbers of graft candidates, subscribers in backoff, and all subscribers. */
  #candidateCount = 0
  #backedOffCount = 0
  #subscriberCount = 0

  /** For custom mesh rules: the link indices of the mesh peers, and of the peers that can be grafted now. */
  protected collectLinks(node: number, topic: number): { mesh: number[]; others: number[]; subscribers: number } {
    const members = this.#collect(node, topic)
    return {
      mesh: [...this.#members.subarray(0, members)],
      others: [...this.#candidates.subarray(0, this.#candidateCount)],
      subscribers: this.#subscriberCount
    }
  }

  /** Fills `#members` and `#candidates`. Returns the number of members. */
  #collect(node: number, topic: number): number {
    const members = this.#overlay.meshSize(node, topic)
    for (let i = 0; i < members; i++) {
      this.#members[i] = this.#overlay.find(node, this.#overlay.meshPeer(node, topic, i))
    }
    const begin = node * this.#overlay.maxLinks
    const end = begin + (this.#overlay.degree[node] as number)
    this.#candidateCount = 0
    this.#backedOffCount = 0
    this.#subscriberCount = members
    for (let linkIndex = begin; linkIndex < end; linkIndex++) {
      if (this.#overlay.isInMesh(linkIndex, topic)) continue
      if (!this.#overlay.isSubscribed(this.#overlay.peer[linkIndex] as number, topic)) continue
      this.#subscriberCount++
      if (this.#isBackedOff(node, linkIndex, topic)) this.#backedOffCount++
      else this.#candidates[this.#candidateCount++] = linkIndex
    }
    return members
  }

  /**
   * As in @libp2p/gossipsub, an expired backoff still applies until it is cleaned up. Cleanup runs every `backoffTicks`
   * heartbeats, and at least one heartbeat after the backoff ends.
   */
  #isBackedOff(node: number, linkIndex: number, topic: number): boolean {
    const end = this.#overlay.backoffEnd(linkIndex, topic)
    if (end === 0) return false
    const { heartbeatMs, backoffTicks } = this.#core.options
    const earliestCleanupMs = this.#core.nextBeat(node, end + heartbeatMs)
    const tick = Math.floor(earliestCleanupMs / heartbeatMs)
    return (
      this.#core.network.kernel.now <
      earliestCleanupMs + ((backoffTicks - (tick % backoffTicks)) % backoffTicks) * heartbeatMs
    )
  }

  #outboundInMesh(node: number, topic: number): number {
    const begin = node * this.#overlay.maxLinks
    const end = begin + (this.#overlay.degree[node] as number)
    let count = 0
    for (let linkIndex = begin; linkIndex < end; linkIndex++) {
      if (this.#overlay.isInMesh(linkIndex, topic) && this.#overlay.isOutbound(linkIndex)) count++
    }
    return count
  }

  protected graft(node: number, linkIndex: number, topic: number): void {
    this.#core.counts.grafts++
    this.#overlay.setMesh(linkIndex, topic, true)
    const peer = this.#overlay.peer[linkIndex] as number
    this.#report(node, () => `grafts ${peer} for topic ${topic}`)
    sendControl(this.#core, GossipEvent.graft, node, peer, GOSSIP_BYTES.graft, topic)
  }

  /**
   * Reduces a mesh that is too large to `d` peers: the first `dScore` and random others, with at least `dOut` outbound
   * ones if possible.
   */
  #pruneExcess(node: number, topic: number, size: number): number {
    const { d, dScore } = this.#core.options
    const rest = this.#members.subarray(Math.min(dScore, size), size)
    this.#core.draws.shuffle(node, rest, rest.length)
    this.#keepOutbound(size)
    for (let i = d; i < size; i++) this.prune(node, this.#members[i] as number, topic)
    return Math.min(d, size)
  }

  protected prune(node: number, linkIndex: number, topic: number): void {
    const { pruneBackoffMs } = this.#core.options
    this.#overlay.setMesh(linkIndex, topic, false)
    this.#overlay.setBackoff(linkIndex, topic, this.#core.network.kernel.now + pruneBackoffMs)
    this.#sendPrune(node, this.#overlay.peer[linkIndex] as number, topic)
  }

  /**
   * Moves outbound members to the front, as @libp2p/gossipsub does. If fewer than `dOut` would be kept, it moves
   * outbound ones from the rest forward, until there are `d` (not `dOut`) outbound members.
   */
  #keepOutbound(size: number): void {
    const { d, dOut } = this.#core.options
    const isOutbound = (i: number): boolean => this.#overlay.isOutbound(this.#members[i] as number)
    let outbound = 0
    for (let i = 0; i < d; i++) if (isOutbound(i)) outbound++
    if (outbound >= dOut) return
    let outboundToMove = outbound
    for (let i = 1; i < d && outboundToMove > 0; i++) {
      if (!isOutbound(i)) continue
      this.#toFront(i)
      outboundToMove--
    }
    let missing = d - outbound
    for (let i = d; i < size && missing > 0; i++) {
      if (!isOutbound(i)) continue
      this.#toFront(i)
      missing--
    }
  }

  #toFront(i: number): void {
    const linkIndex = this.#members[i] as number
    this.#members.copyWithin(1, 0, i)
    this.#members[0] = linkIndex
  }

  #sendPrune(node: number, peer: number, value: number): void {
    this.#core.counts.prunes++
    this.#report(node, () => `prunes ${peer} from topic ${value % UNSUBSCRIBED_FLAG}`)
    sendControl(this.#core, GossipEvent.prune, node, peer, GOSSIP_BYTES.prune, value)
  }

  #report(node: number, text: () => string): void {
    this.#core.listener.onDecision(node, text)
  }
}
