/**
 * Relays for nodes behind routers. Each such node has reservations at a few public nodes, is reached through one that
 * is online, and soon replaces one that has gone.
 */
import { Purpose, Stream } from '../math/random.ts'

/** Reservations that a node wants (`node/network/p2p/relay/relay-manager.ts`). */
export const RESERVATIONS = 3
/** How long a node takes to notice that a relay has gone, and to find another one. */
const REPLACE_MS = 15_000
/** How often a public node is drawn until an online one is found that is not reserved yet. */
const TRIES = 24

interface Reservation {
  relay: number
  /** Since when the relay is known to be away; -1: it is not. */
  awayMs: number
}

interface Home {
  stream: Stream
  reservations: Reservation[]
}

/** The reservations of all nodes, which are drawn when they are first needed. */
export class Relays {
  /** The nodes that relay for others. */
  readonly nodes: Int32Array
  #online: Uint8Array
  #seed: number
  #homes = new Map<number, Home>()

  /** @param nodes the nodes that relay for others */
  constructor(nodes: Int32Array, online: Uint8Array, seed: number) {
    this.nodes = nodes
    this.#online = online
    this.#seed = seed
  }

  /** The relays of a node that are online now. */
  of(node: number, nowMs: number): number[] {
    const home = this.#homes.get(node) ?? this.#begin(node)
    for (const reservation of home.reservations) {
      if (this.#online[reservation.relay] === 1) reservation.awayMs = -1
      else if (reservation.awayMs === -1) reservation.awayMs = nowMs
      else if (nowMs - reservation.awayMs >= REPLACE_MS) this.#replace(home, reservation)
    }
    return home.reservations.map(({ relay }) => relay).filter((relay) => this.#online[relay] === 1)
  }

  #begin(node: number): Home {
    const stream = new Stream(this.#seed, Purpose.topology, -2_000_000 - node)
    const home: Home = { stream, reservations: [] }
    while (home.reservations.length < Math.min(RESERVATIONS, this.nodes.length)) {
      const relay = this.nodes[stream.below(this.nodes.length)] as number
      if (!isReserved(home, relay)) home.reservations.push({ relay, awayMs: -1 })
    }
    this.#homes.set(node, home)
    return home
  }

  #replace(home: Home, reservation: Reservation): void {
    for (let tries = 0; tries < TRIES; tries++) {
      const relay = this.nodes[home.stream.below(this.nodes.length)] as number
      if (this.#online[relay] === 0 || isReserved(home, relay)) continue
      Object.assign(reservation, { relay, awayMs: -1 })
      return
    }
  }
}

function isReserved({ reservations }: Home, relay: number): boolean {
  return reservations.some((reservation) => reservation.relay === relay)
}
