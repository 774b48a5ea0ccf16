/** Reputation as people see it: what this machine gave others, and what it can take before strangers for it. */
import type * as z from 'zod'
import { type Ledger, allowanceAt } from '../../../protocol/reputation/ledger.ts'
import type { ReputationSchema } from './schema.ts'

/** Times are those of the reference GPU (`protocol/reputation/worth.ts`). */
export type ReputationView = z.infer<typeof ReputationSchema>

export function reputationView(ledger: Ledger, wallMs: number): ReputationView {
  const rooms = Object.keys(ledger.accounts).map((peer) => allowanceAt(ledger, peer, wallMs))
  const open = rooms.filter((room) => room > 0)
  const rows = Object.values(ledger.accounts).flat()
  return {
    gaveMs: rows.reduce((sum, { tookMs, gaveFriendsMs = 0 }) => sum + tookMs + gaveFriendsMs, 0),
    roomMs: Math.round(open.reduce((sum, room) => sum + room, 0)),
    providers: open.length
  }
}
