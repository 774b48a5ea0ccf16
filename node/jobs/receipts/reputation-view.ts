/**
 * The user-facing view of reputation: the compute that this machine has provided, and the priority allowance that it
 * has earned in return.
 */
import type * as z from 'zod'
import { type Ledger, allowanceAt } from '../../../protocol/reputation/ledger.ts'
import type { ReputationSchema } from './schema.ts'

/** Times are in reference-GPU time (`protocol/reputation/worth.ts`). */
export type ReputationView = z.infer<typeof ReputationSchema>

export function reputationView(ledger: Ledger, wallMs: number): ReputationView {
  const allowances = Object.keys(ledger.accounts).map((peer) => allowanceAt(ledger, peer, wallMs))
  const positiveAllowances = allowances.filter((allowance) => allowance > 0)
  const rows = Object.values(ledger.accounts).flat()
  return {
    gaveMs: rows.reduce((sum, { tookMs, gaveFriendsMs = 0 }) => sum + tookMs + gaveFriendsMs, 0),
    roomMs: Math.round(positiveAllowances.reduce((sum, allowance) => sum + allowance, 0)),
    providers: positiveAllowances.length
  }
}
