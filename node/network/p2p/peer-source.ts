/** The interface of a peer discovery mechanism. */
import type { Multiaddr } from '@multiformats/multiaddr'

/**
 * `joining/joiner.ts` queries all sources concurrently and dials what they find. Results are unverified and may be
 * junk.
 */
export interface PeerSource {
  /** Shown to the user, such as "the local network" or "the public DHT". */
  name: string
  /**
   * Calls `found` for each address as it is discovered, with or without a peer ID. Resolves when done or aborted. It is
   * retried with backoff while the node has no peers.
   */
  find: (found: (address: Multiaddr) => void, signal: AbortSignal) => Promise<void>
  /** Query this source only if there is still no connection after this delay, to spare third parties. @default 0 */
  delayMs?: number
  /** Query this source only after the addresses from other sources have failed. @default false */
  isLastResort?: boolean
}
