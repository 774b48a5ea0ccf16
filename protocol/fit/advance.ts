/** The advance: time of a lease that its requester promises to pay for without renewals (README, section 6.4). */
import { Feature } from './features.ts'
import type { Bid } from '../messages/messages.ts'
import { type AbsenceTerms, survivesAbsenceMs, UNATTENDED_TERMS } from './absence.ts'
import { DEFAULT_TERMS } from '../limits.ts'

/** The detail with which a provider ends a lease at the end of its advance. */
export const ADVANCE_USED_UP = 'the advance is used up'

/** A channel takes none, because a voucher for unused time could not be taken back. */
export function takesAdvance({ payment, versions }: Pick<Bid, 'payment' | 'versions'>): boolean {
  return payment !== undefined && payment.chain === undefined && versions.features?.includes(Feature.advance) === true
}

/** How long a lease may draw on its advance without a renewal: the job's own orphan timeout, or the provider's cap. */
export function advanceAbsenceMs(terms: AbsenceTerms, minNodes: number, policy: Bid['absence']): number {
  // A restartable job never asks for `unattended`, but it has paid for this time too.
  const hasDefault = minNodes > 0 && terms.orphanMs === DEFAULT_TERMS.orphanMs
  return survivesAbsenceMs(hasDefault ? UNATTENDED_TERMS : terms, policy)
}
