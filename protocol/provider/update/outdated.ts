/** Keeps results and receipts for a requester that cannot collect them until it has updated (README, section 1.1). */
import type { PeerId } from '../../messages/messages.ts'
import type { Transition } from '../transition.ts'

/** Limits the journal to one record per requester in this time. */
const RENEW_EVERY_MS = 3_600_000

/** Starts the retention of everything that waits for this requester anew. */
export function onOutdatedRequester(transition: Transition, requester: PeerId): void {
  const { wallMs } = transition.at
  const { outdatedAt = {}, leases, gangs } = transition.state.table
  // A gang outlives its lease while the result waits.
  const kept = [...Object.values(leases), ...Object.values(gangs)]
  const retentionsMs = kept.flatMap((each) =>
    each.requester === requester ? (each.commit?.terms.retentionMs ?? []) : []
  )
  if (retentionsMs.length === 0) return
  const intervalMs = Math.min(RENEW_EVERY_MS, Math.min(...retentionsMs) / 4)
  if (wallMs - (outdatedAt[requester] ?? 0) < intervalMs) return
  const present = new Set(kept.map((each) => each.requester))
  const others = Object.entries(outdatedAt).filter(([peer]) => present.has(peer))
  const seen = { ...Object.fromEntries(others), [requester]: wallMs }
  transition.record({ type: 'provider/outdatedSeen', outdatedAt: seen })
}

/** Called when a retention ends. Sets its timer again, and returns true, if it has started anew since. */
export function keepsForUpdate(transition: Transition, key: string, requester: PeerId, retentionMs: number): boolean {
  const leftMs = (transition.state.table.outdatedAt?.[requester] ?? -Infinity) + retentionMs - transition.at.wallMs
  if (leftMs > 0) transition.setTimer(key, leftMs)
  return leftMs > 0
}
