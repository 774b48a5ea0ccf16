/** A simulated network between nodes. */
import type { Message, PeerId, Signed } from '../messages/messages.ts'
import type { Rng } from '../rng.ts'
import type { Kernel } from './kernel.ts'

/** How unreliable the network is. Chances are per mille, times in ms. */
export interface Faults {
  dropPerMille: number
  duplicatePerMille: number
  /** The chance that a message takes up to `slowMs` longer, which also changes the order of messages. */
  slowPerMille: number
  slowMs: number
}

/** A network in which every message arrives, with varying latency. */
export const NO_FAULTS: Readonly<Faults> = Object.freeze({
  dropPerMille: 0,
  duplicatePerMille: 0,
  slowPerMille: 0,
  slowMs: 0
})

/** A message in transit. Duplicates have the same id. */
export interface Packet {
  id: string
  from: PeerId
  to: PeerId
  message: Signed<Message>
  via: 'gossip' | 'direct'
}

/** What the network needs from a node. */
export interface Endpoint {
  readonly up: boolean
  receive(packet: Packet): void
  unreachable(packet: Packet): void
}

/** Delivers messages with delay, loss, duplication, reordering and partitions. */
export class Network {
  faults: Faults = NO_FAULTS
  readonly nodes = new Map<PeerId, Endpoint>()
  #kernel: Kernel
  #rng: Rng
  #cuts = new Set<{ from: Set<PeerId>; to: Set<PeerId> }>()
  #packets = 0

  constructor(kernel: Kernel, rng: Rng) {
    this.#kernel = kernel
    this.#rng = rng
  }

  /** Blocks messages from one set of nodes to the other for some time. Call it twice to block both directions. */
  cut(from: PeerId[], to: PeerId[], forMs: number): void {
    const cut = { from: new Set(from), to: new Set(to) }
    this.#cuts.add(cut)
    this.#kernel.after(forMs, () => this.#cuts.delete(cut))
  }

  /** Ends all faults and partitions. */
  heal(): void {
    this.faults = NO_FAULTS
    this.#cuts.clear()
  }

  /** Whether two nodes can connect: both are up, and neither direction is blocked. */
  reaches(a: PeerId, b: PeerId): boolean {
    if (a === b) return this.nodes.get(a)?.up === true
    return this.nodes.get(a)?.up === true && this.nodes.get(b)?.up === true && !this.#isCut(a, b) && !this.#isCut(b, a)
  }

  /** Sends an envelope. A direct one to a peer that cannot be reached is usually reported as unreachable. */
  send(packet: Omit<Packet, 'id'>): string {
    const sent: Packet = { ...packet, id: `m${this.#packets++}` }
    if (packet.from === packet.to) {
      this.#kernel.after(0, () => this.nodes.get(packet.to)?.receive(sent))
      return sent.id
    }
    if (packet.via === 'direct' && !this.reaches(packet.from, packet.to) && this.#chance(700)) {
      this.#kernel.after(20 + this.#rng.below(2_000), () => this.nodes.get(packet.from)?.unreachable(sent))
      return sent.id
    }
    if (!this.#chance(this.faults.dropPerMille)) this.#deliver(sent, this.#delayMs())
    if (this.#chance(this.faults.duplicatePerMille)) this.#deliver(sent, this.#delayMs() + this.#rng.below(20_000))
    return sent.id
  }

  #deliver(packet: Packet, afterMs: number): void {
    this.#kernel.after(afterMs, () => {
      const node = this.nodes.get(packet.to)
      if (node?.up === true && !this.#isCut(packet.from, packet.to)) node.receive(packet)
    })
  }

  #delayMs(): number {
    const base = 1 + this.#rng.below(40)
    return this.#chance(this.faults.slowPerMille) ? base + this.#rng.below(this.faults.slowMs) : base
  }

  #isCut(from: PeerId, to: PeerId): boolean {
    for (const cut of this.#cuts) if (cut.from.has(from) && cut.to.has(to)) return true
    return false
  }

  #chance(perMille: number): boolean {
    return perMille > 0 && this.#rng.below(1_000) < perMille
  }
}
