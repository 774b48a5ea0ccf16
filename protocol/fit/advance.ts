/** An advance is lease time that the requester commits to paying for without renewals (README, section 6.4). */
import type { Bid } from '../messages/messages.ts'
import { type AbsenceTerms, survivesAbsenceMs, UNATTENDED_TERMS } from './absence.ts'
import { DEFAULT_TERMS } from '../limits.ts'

/** The end detail that a provider reports when a lease's advance runs out. */
export const ADVANCE_USED_UP = 'the advance is used up'

/**
 * Whether a provider accepts an advance. One that uses a payment channel does not, because a voucher for unused time
 * could not be revoked.
 */
export function takesAdvance({ payment }: Pick<Bid, 'payment'>): boolean {
  return payment !== undefined && payment.chain === undefined
}

/**
 * How long a lease may draw on its advance without a renewal: the job's own limit on how long its requester may be
 * offline (`orphanMs`), or the provider's cap.
 */
export function advanceAbsenceMs(terms: AbsenceTerms, minNodes: number, policy: Bid['absence']): number {
  // Up to 0.7.0, a restartable job never sets `unattended`, but its advance covers the requester's absence too.
  const isRestartableWithDefaultTimeout = minNodes > 0 && terms.orphanMs === DEFAULT_TERMS.orphanMs
  return survivesAbsenceMs(isRestartableWithDefaultTimeout ? UNATTENDED_TERMS : terms, policy)
}
