/** Polls the WireGuard device to see whether tunnels are up, because it emits no events. */
import { requireAbility } from '../../machine/privileged/abilities.ts'
import type { PeerStats, Privileged } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'

/** Polling is fast right after a handshake attempt, which takes 2 to 15 ms, and then slows down. */
const FAST_POLL_MS = 3
const FAST_PHASE_MS = 300
const SLOW_POLL_MS = 50
const SLOW_PHASE_MS = 10_000
const IDLE_POLL_MS = 500

/** The polling interval, given the time since the last handshake attempt. */
export function pollMs(waitedMs: number): number {
  if (waitedMs < FAST_PHASE_MS) return FAST_POLL_MS
  return waitedMs < SLOW_PHASE_MS ? SLOW_POLL_MS : IDLE_POLL_MS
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

  /** Whether the handshake with a peer is complete, and a packet has arrived from it. */
  async has(publicKey: Uint8Array): Promise<boolean> {
    const key = Buffer.from(publicKey)
    // Concurrent polls share one call, because querying a kernel device spawns a process.
    this.#stats ??= requireAbility(this.#privileged, 'tunnels')
      .peerStats(this.#name)
      .finally(() => {
        this.#stats = undefined
      })
    const stats = (await this.#stats).find((peer) => key.equals(peer.publicKey))
    return stats !== undefined && stats.lastHandshakeUnixSeconds > 0 && stats.rxBytes > 0
  }
}
