/** Tells whether tunnels are up. The device tells nobody by itself, so it is asked again and again. */
import { need } from '../../machine/privileged/abilities.ts'
import type { PeerStats, Privileged } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'

/**
 * How often the device is asked for a peer's first packet. It is asked often after each attempt, because a handshake takes
 * 2-15 ms.
 */
const FAST_POLL_MS = 3
const FAST_FOR_MS = 300
const SLOW_POLL_MS = 50
const SLOW_FOR_MS = 10_000
const IDLE_POLL_MS = 500

/** The pause until the device is asked again, if the last attempt to reach the peer began so long ago. */
export function pollMs(waitedMs: number): number {
  if (waitedMs < FAST_FOR_MS) return FAST_POLL_MS
  return waitedMs < SLOW_FOR_MS ? SLOW_POLL_MS : IDLE_POLL_MS
}

/** The sessions of one job's device. */
export class Sessions {
  readonly #privileged: Privileged
  readonly #name: JobName
  #stats: Promise<PeerStats[]> | undefined

  constructor(privileged: Privileged, name: JobName) {
    this.#privileged = privileged
    this.#name = name
  }

  /** Whether the handshake with a peer is complete and a packet of it has arrived. */
  async has(publicKey: Uint8Array): Promise<boolean> {
    const key = Buffer.from(publicKey)
    // All tunnels that wait share one call, because a call for a device in the kernel starts a process.
    this.#stats ??= need(this.#privileged, 'tunnels')
      .peerStats(this.#name)
      .finally(() => {
        this.#stats = undefined
      })
    const stats = (await this.#stats).find((peer) => key.equals(peer.publicKey))
    return stats !== undefined && stats.lastHandshakeUnixSeconds > 0 && stats.rxBytes > 0
  }
}
