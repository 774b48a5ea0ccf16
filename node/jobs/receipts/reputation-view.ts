/**
 * The user-facing view of reputation: the compute that this machine has provided, and the priority allowance that it
 * has earned in return.
 */
import type * as z from 'zod'
import { type Ledger, allowanceAt } from '../../../protocol/reputation/ledger.ts'
import type { ReputationSchema } from './schema.ts'

/**
 * Times are normalized to a reference GPU (`protocol/reputation/worth.ts`). `gaveMs` is the compute that this machine
 * has provided, and `roomMs` how much it can use elsewhere with priority over strangers.
 */
export type ReputationView = z.infer<typeof ReputationSchema>

export function reputationView(ledger: Ledger, wallMs: number): ReputationView {
  const allowances = Object.keys(ledger.accounts).map((peer) => allowanceAt(ledger, peer, wallMs))
  const positiveAllowances = allowances.filter((allowance) => allowance > 0)
  // The ledger has an account for each peer, so `tookMs` is what that peer used on this machine.
  const rows = Object.values(ledger.accounts).flat()
  return {
    gaveMs: rows.reduce((sum, { tookMs, gaveFriendsMs = 0 }) => sum + tookMs + gaveFriendsMs, 0),
    roomMs: Math.round(positiveAllowances.reduce((sum, allowance) => sum + allowance, 0)),
    providers: positiveAllowances.length
  }
}
