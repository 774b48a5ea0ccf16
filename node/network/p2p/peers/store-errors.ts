/** Logs errors of the peer store. A node keeps running without the record, since it can learn addresses again. */
import { RecentMap } from '../../../core/recent-map.ts'
import { reasonOf } from '../errors.ts'
import type { StoreErrors } from '../swarm-libp2p.ts'

/** A broken store fails for every peer, so the same reason is logged at most this often. */
const REPEAT_MS = 60_000
const MAX_REASONS = 64

export function createStoreErrors(
  onError: (reason: string) => void,
  monoMs = (): number => performance.now()
): StoreErrors {
  const loggedAt = new RecentMap<string, number>(MAX_REASONS)
  return {
    log: (error) => {
      // The store throws this for an unknown peer, which is normal.
      if (error instanceof Error && error.name === 'NotFoundError') return
      const reason = reasonOf(error)
      if (monoMs() - (loggedAt.get(reason) ?? -Infinity) < REPEAT_MS) return
      loggedAt.set(reason, monoMs())
      onError(reason)
    }
  }
}
