/** Maintains the meshes: grafts and prunes peers at each heartbeat, and handles GRAFT and PRUNE from others. */
import { type GossipCore, GossipEvent, sendControl } from './core.ts'
import { GOSSIP_BYTES } from '../scenario/gossip-options.ts'
import type { Overlay } from './overlay.ts'

/** The value of a PRUNE event is its topic. This is added if the sender has left the topic. */
const LEFT_TOPIC = 64

/** The result of maintaining one mesh. */
export interface Maintained {
  /** Number of connected subscribers of the topic. If the mesh needed no change, only those in the mesh. */
  peers: number
  /** Whether the next heartbeat may have to change the mesh. */
  due: boolean
}

/** The result for a mesh that needs no change. */
function unchanged(peers: number): Maintained {
  return { peers, due: false }
}

/** Maintains all meshes of a model. */
export class MeshManager {
  #core: GossipCore
  #overlay: Overlay
  /** Places of the peers in the mesh of one node, and of those that it may add. */
  #members: Int32Array
  #candidates: Int32Array

  constructor(core: GossipCore) {
    this.#core = core
    this.#overlay = core.overlay
    this.#members = new Int32Array(core.overlay.maxLinks)
    this.#candidates = new Int32Array(core.overlay.maxLinks)
  }

  /** Does the work of a heartbeat for one topic, like `heartbeat()` of @libp2p/gossipsub if all scores are 0. */
  maintain(node: number, topic: number): Maintained {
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
        const place = this.#candidates[i] as number
        if (!this.#overlay.isOutbound(place)) continue
        this.graft(node, place, topic)
        this.#candidates[i] = this.#candidates[--candidates] as number
        i--
        missing--
        size++
      }
    }
    return { peers: this.#subscribers, due: size < dLow && (candidates > grafted || this.#backedOff > 0) }
  }

  /**
   * Fills a mesh that is too small at once, on both ends of each connection, as if the network had been running before.
   */
  form(node: number, topic: number): void {
    const { d, dLow, dHigh } = this.#core.options
    let size = this.#collect(node, topic)
    if (size >= dLow) return
    const candidates = this.#candidateCount
    this.#core.draws.shuffle(node, this.#candidates, candidates)
    for (let i = 0; i < candidates && size < d; i++) {
      const place = this.#candidates[i] as number
      const peer = this.#overlay.peer[place] as number
      const back = this.#overlay.find(peer, node)
      if (back < 0 || this.#overlay.meshSize(peer, topic) >= dHigh) continue
      this.#overlay.setMesh(place, topic, true)
      this.#overlay.setMesh(back, topic, true)
      size++
    }
  }

  /** Called when a connected peer subscribes, or a subscriber connects. Grafts it at once if the mesh is too small. */
  onSubscriber(node: number, place: number, topic: number): void {
    if (this.#overlay.isInMesh(place, topic) || this.#isBackedOff(node, place, topic)) return
    if (this.#overlay.meshSize(node, topic) >= this.#core.options.dLow) return
    this.graft(node, place, topic)
  }

  /** Called when a GRAFT arrives. */
  onGraft(node: number, topic: number, from: number): void {
    const place = this.#overlay.find(node, from)
    if (place < 0 || this.#core.network.online[node] === 0 || !this.#overlay.isSubscribed(node, topic)) return
    if (this.#overlay.isInMesh(place, topic)) return
    const { now } = this.#core.network.kernel
    const { dHigh, pruneBackoffMs } = this.#core.options
    const isFull = this.#overlay.meshSize(node, topic) >= dHigh && !this.#overlay.isOutbound(place)
    if (isFull || now < this.#overlay.backoffEnd(place, topic)) {
      this.#overlay.setBackoff(place, topic, now + pruneBackoffMs)
      this.#report(
        node,
        () => `refuses ${from}'s GRAFT for topic ${topic}: ${isFull ? 'the mesh is full' : 'its backoff has not ended'}`
      )
      this.#sendPrune(node, from, topic)
      return
    }
    this.#overlay.setMesh(place, topic, true)
    this.#report(node, () => `takes ${from} into its mesh of topic ${topic}`)
    this.#core.arm(node)
    this.#core.listener.onMeshGain(node, topic)
    this.#core.listener.onMeshGain(from, topic)
  }

  /** Called when a PRUNE arrives. */
  onPrune(node: number, value: number, from: number): void {
    const topic = value % LEFT_TOPIC
    const place = this.#overlay.find(node, from)
    if (place < 0 || this.#core.network.online[node] === 0) return
    const { pruneBackoffMs, unsubscribeBackoffMs } = this.#core.options
    const backoffMs = value >= LEFT_TOPIC ? unsubscribeBackoffMs : pruneBackoffMs
    this.#overlay.setMesh(place, topic, false)
    this.#overlay.setBackoff(place, topic, this.#core.network.kernel.now + backoffMs)
    this.#core.arm(node)
  }

  /** Removes a node from its mesh when it unsubscribes, and tells its peers. */
  leave(node: number, topic: number): void {
    const { now } = this.#core.network.kernel
    const begin = node * this.#overlay.maxLinks
    const end = begin + (this.#overlay.degree[node] as number)
    for (let place = begin; place < end; place++) {
      if (!this.#overlay.isInMesh(place, topic)) continue
      this.#overlay.setMesh(place, topic, false)
      this.#overlay.setBackoff(place, topic, now + this.#core.options.unsubscribeBackoffMs)
      this.#sendPrune(node, this.#overlay.peer[place] as number, topic + LEFT_TOPIC)
    }
  }

  /** Results of the last `#collect`: free candidates, subscribers in their backoff, and all subscribers. */
  #candidateCount = 0
  #backedOff = 0
  #subscribers = 0

  /** For rules of a module: the places of the mesh and of those that can be grafted now. */
  protected places(node: number, topic: number): { mesh: number[]; others: number[]; subscribers: number } {
    const members = this.#collect(node, topic)
    return {
      mesh: [...this.#members.subarray(0, members)],
      others: [...this.#candidates.subarray(0, this.#candidateCount)],
      subscribers: this.#subscribers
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
    this.#backedOff = 0
    this.#subscribers = members
    for (let place = begin; place < end; place++) {
      if (this.#overlay.isInMesh(place, topic)) continue
      if (!this.#overlay.isSubscribed(this.#overlay.peer[place] as number, topic)) continue
      this.#subscribers++
      if (this.#isBackedOff(node, place, topic)) this.#backedOff++
      else this.#candidates[this.#candidateCount++] = place
    }
    return members
  }

  /**
   * As in @libp2p/gossipsub, an expired backoff counts until it is cleaned up. That happens every `backoffTicks`
   * heartbeats, and at least one heartbeat after its end.
   */
  #isBackedOff(node: number, place: number, topic: number): boolean {
    const end = this.#overlay.backoffEnd(place, topic)
    if (end === 0) return false
    const { heartbeatMs, backoffTicks } = this.#core.options
    const clean = this.#core.nextBeat(node, end + heartbeatMs)
    const tick = Math.floor(clean / heartbeatMs)
    return this.#core.network.kernel.now < clean + ((backoffTicks - (tick % backoffTicks)) % backoffTicks) * heartbeatMs
  }

  #outboundInMesh(node: number, topic: number): number {
    const begin = node * this.#overlay.maxLinks
    const end = begin + (this.#overlay.degree[node] as number)
    let count = 0
    for (let place = begin; place < end; place++) {
      if (this.#overlay.isInMesh(place, topic) && this.#overlay.isOutbound(place)) count++
    }
    return count
  }

  protected graft(node: number, place: number, topic: number): void {
    this.#core.counts.grafts++
    this.#overlay.setMesh(place, topic, true)
    const peer = this.#overlay.peer[place] as number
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

  protected prune(node: number, place: number, topic: number): void {
    const { pruneBackoffMs } = this.#core.options
    this.#overlay.setMesh(place, topic, false)
    this.#overlay.setBackoff(place, topic, this.#core.network.kernel.now + pruneBackoffMs)
    this.#sendPrune(node, this.#overlay.peer[place] as number, topic)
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
    let kept = outbound
    for (let i = 1; i < d && kept > 0; i++) {
      if (!isOutbound(i)) continue
      this.#toFront(i)
      kept--
    }
    let missing = d - outbound
    for (let i = d; i < size && missing > 0; i++) {
      if (!isOutbound(i)) continue
      this.#toFront(i)
      missing--
    }
  }

  #toFront(i: number): void {
    const place = this.#members[i] as number
    this.#members.copyWithin(1, 0, i)
    this.#members[0] = place
  }

  #sendPrune(node: number, peer: number, value: number): void {
    this.#core.counts.prunes++
    this.#report(node, () => `prunes ${peer} from topic ${value % LEFT_TOPIC}`)
    sendControl(this.#core, GossipEvent.prune, node, peer, GOSSIP_BYTES.prune, value)
  }

  #report(node: number, text: () => string): void {
    this.#core.listener.onDecision(node, text)
  }
}
