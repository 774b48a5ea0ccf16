/**
 * The active GossipSub messages. Each has a slot, which records when and after how many hops each node received it. A
 * slot is reused once no copy (a transmission to one peer) is in flight and no node caches the message, so memory
 * depends on the message rate and not on the run's length.
 */

/** The maximum stored time since publication, in ms. */
const MAX_AGE_MS = 65_534

/** A message to publish. */
export interface MessageToPublish {
  topic: number
  bytes: number
  publisher: number
  /** A caller-chosen ID for the content. */
  payload: number
  atMs: number
}

/** All active messages. */
export class MessageTable {
  /** Indexed by slot, then node: 0 if the node lacks the message, otherwise 1 + the ms from publication to arrival. */
  readonly received: Uint16Array[] = []
  /** Indexed by slot, then node: the hop count of the first copy. */
  readonly hops: Uint8Array[] = []
  /** Per slot, a bit for each connection whose peer sent IDONTWANT. Undefined for small messages. */
  readonly refused: Array<Uint32Array | undefined> = []
  readonly topic: number[] = []
  readonly bytes: number[] = []
  readonly publisher: number[] = []
  readonly payload: number[] = []
  readonly publishedAt: number[] = []
  /** Per slot, the number of copies and control messages in flight. */
  readonly inFlight: number[] = []
  /** Per slot, the number of copies that reached nodes which already had the message. */
  readonly duplicates: number[] = []
  /** Per slot, the time of the latest first delivery to any node. */
  readonly lastAt: number[] = []
  /** Per topic, the slots in use, oldest first. */
  readonly active: number[][] = []
  #nodes: number
  #wordsPerNode: number
  #freeSlots: number[] = []
  /** A pool of zeroed `refused` arrays, for reuse by later large messages. */
  #spare: Uint32Array[] = []

  /** @param maxLinks the maximum number of connections per node */
  constructor(nodes: number, maxLinks: number) {
    this.#nodes = nodes
    this.#wordsPerNode = (maxLinks + 31) >>> 5
  }

  /**
   * Allocates a slot for a new message, and marks the publisher as having it. With `isLarge`, its receivers send
   * IDONTWANT.
   */
  open({ topic, bytes, publisher, payload, atMs }: MessageToPublish, isLarge: boolean): number {
    const slot = this.#freeSlots.pop() ?? this.topic.length
    if (slot === this.topic.length) {
      this.received.push(new Uint16Array(this.#nodes))
      this.hops.push(new Uint8Array(this.#nodes))
    }
    this.refused[slot] = isLarge ? (this.#spare.pop() ?? new Uint32Array(this.#nodes * this.#wordsPerNode)) : undefined
    this.topic[slot] = topic
    this.bytes[slot] = bytes
    this.publisher[slot] = publisher
    this.payload[slot] = payload
    this.publishedAt[slot] = atMs
    this.inFlight[slot] = 0
    this.duplicates[slot] = 0
    this.lastAt[slot] = atMs
    const received = this.received[slot] as Uint16Array
    const hops = this.hops[slot] as Uint8Array
    received[publisher] = 1
    hops[publisher] = 0
    while (this.active.length <= topic) this.active.push([])
    this.active[topic]?.push(slot)
    return slot
  }

  /** Frees a slot. */
  close(slot: number): void {
    const active = this.active[this.topic[slot] as number] as number[]
    active.splice(active.indexOf(slot), 1)
    ;(this.received[slot] as Uint16Array).fill(0)
    const refused = this.refused[slot]
    if (refused !== undefined) {
      refused.fill(0)
      this.#spare.push(refused)
      this.refused[slot] = undefined
    }
    this.#freeSlots.push(slot)
  }

  /** Records that a node has received the message. */
  record(slot: number, node: number, nowMs: number, hops: number): void {
    const age = nowMs - (this.publishedAt[slot] as number)
    ;(this.received[slot] as Uint16Array)[node] = (age < MAX_AGE_MS ? age : MAX_AGE_MS) + 1
    ;(this.hops[slot] as Uint8Array)[node] = hops
    this.lastAt[slot] = nowMs
  }

  has(slot: number, node: number): boolean {
    return (this.received[slot] as Uint16Array)[node] !== 0
  }

  /** Forgets all messages that a node has received, because it is restarting. */
  forget(node: number): void {
    for (const active of this.active) for (const slot of active) (this.received[slot] as Uint16Array)[node] = 0
  }

  /** When a node received the message. The node must have it. */
  receivedAt(slot: number, node: number): number {
    return (this.publishedAt[slot] as number) + ((this.received[slot] as Uint16Array)[node] as number) - 1
  }

  /** Records that the peer on a node's i-th connection sent IDONTWANT for the message. */
  refuse(slot: number, node: number, i: number): void {
    const refused = this.refused[slot]
    if (refused === undefined) return
    const word = node * this.#wordsPerNode + (i >>> 5)
    refused[word] = (refused[word] as number) | (1 << (i & 31))
  }

  isRefused(slot: number, node: number, i: number): boolean {
    const refused = this.refused[slot]
    return refused !== undefined && ((refused[node * this.#wordsPerNode + (i >>> 5)] as number) & (1 << (i & 31))) !== 0
  }

  /** Moves a node's IDONTWANT bits from its connection number `from` to number `to`. */
  moveLink(node: number, from: number, to: number): void {
    for (const active of this.active) {
      for (const slot of active) {
        const refused = this.refused[slot]
        if (refused === undefined) continue
        const wasRefused = from !== to && this.isRefused(slot, node, from)
        for (const i of [from, to]) {
          const word = node * this.#wordsPerNode + (i >>> 5)
          refused[word] = (refused[word] as number) & ~(1 << (i & 31))
        }
        if (wasRefused) this.refuse(slot, node, to)
      }
    }
  }
}
