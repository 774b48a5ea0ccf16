/**
 * Relays for nodes behind NAT. Each such node holds reservations on a few public nodes, is reached through one that is
 * online, and soon replaces any that goes offline.
 */
import { Purpose, Stream } from '../math/random.ts'

/** The number of relay reservations that a node aims for (`node/network/p2p/relay/relay-manager.ts`). */
export const RESERVATIONS = 3
/** How long a node takes to notice that a relay is offline and to find another one. */
const REPLACE_MS = 15_000
/** The maximum number of random attempts to find an online relay that is not already reserved. */
const MAX_TRIES = 24

interface Reservation {
  relay: number
  /** The time at which the relay was first seen offline, or -1 if it is online. */
  awayMs: number
}

interface RelayClient {
  stream: Stream
  reservations: Reservation[]
}

/** The relay reservations of all nodes, chosen at random on first use. */
export class Relays {
  /** The nodes that relay for others. */
  readonly nodes: Int32Array
  #online: Uint8Array
  #seed: number
  #clients = new Map<number, RelayClient>()

  /** @param nodes the nodes that relay for others */
  constructor(nodes: Int32Array, online: Uint8Array, seed: number) {
    this.nodes = nodes
    this.#online = online
    this.#seed = seed
  }

  /** A node's relays that are currently online. */
  of(node: number, nowMs: number): number[] {
    const client = this.#clients.get(node) ?? this.#createClient(node)
    for (const reservation of client.reservations) {
      if (this.#online[reservation.relay] === 1) reservation.awayMs = -1
      else if (reservation.awayMs === -1) reservation.awayMs = nowMs
      else if (nowMs - reservation.awayMs >= REPLACE_MS) this.#replace(client, reservation)
    }
    return client.reservations.map(({ relay }) => relay).filter((relay) => this.#online[relay] === 1)
  }

  #createClient(node: number): RelayClient {
    const stream = new Stream(this.#seed, Purpose.topology, -2_000_000 - node)
    const client: RelayClient = { stream, reservations: [] }
    while (client.reservations.length < Math.min(RESERVATIONS, this.nodes.length)) {
      const relay = this.nodes[stream.below(this.nodes.length)] as number
      if (!isReserved(client, relay)) client.reservations.push({ relay, awayMs: -1 })
    }
    this.#clients.set(node, client)
    return client
  }

  #replace(client: RelayClient, reservation: Reservation): void {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const relay = this.nodes[client.stream.below(this.nodes.length)] as number
      if (this.#online[relay] === 0 || isReserved(client, relay)) continue
      Object.assign(reservation, { relay, awayMs: -1 })
      return
    }
  }
}

function isReserved({ reservations }: RelayClient, relay: number): boolean {
  return reservations.some((reservation) => reservation.relay === relay)
}
