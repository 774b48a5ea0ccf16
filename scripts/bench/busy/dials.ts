/** The handshakes that direct messages need. The simulator itself charges only those of the DHT. */
import type { Overlay } from '../../../testnet/sim/gossip/overlay.ts'
import { HANDSHAKE_BYTES } from '../../../testnet/sim/machines/dht-costs.ts'
import type { World } from '../../../testnet/sim/part.ts'

/** Nodes keep connections for longer, so the count errs on the high side. */
const IDLE_CONNECTION_MS = 120_000
/** One-way trips for TCP, Noise, the muxer and a stream. */
const HANDSHAKE_TRIPS = 8

export class Dials {
  /** What both sides have sent for handshakes in the measured phase. */
  bytes = 0
  readonly #world: World
  readonly #overlay: Overlay
  readonly #connections = new Map<number, { openMs: number; usedMs: number }>()

  /** @param overlay the connections that gossip keeps open */
  constructor(world: World, overlay: Overlay) {
    this.#world = world
    this.#overlay = overlay
  }

  /** Dials if necessary. Returns the ms until the connection is open. */
  connect(from: number, to: number): number {
    if (this.#overlay.find(from, to) >= 0) return 0
    const { nodes, measuring, latency, kernel } = this.#world
    const pair = Math.min(from, to) * nodes + Math.max(from, to)
    let connection = this.#connections.get(pair)
    if (connection === undefined || kernel.now - connection.usedMs > IDLE_CONNECTION_MS) {
      connection = { openMs: kernel.now + Math.ceil(HANDSHAKE_TRIPS * latency.delayMs(from, to)), usedMs: 0 }
      this.#connections.set(pair, connection)
      if (measuring) this.bytes += 2 * HANDSHAKE_BYTES
    }
    connection.usedMs = kernel.now
    return Math.max(0, connection.openMs - kernel.now)
  }
}
