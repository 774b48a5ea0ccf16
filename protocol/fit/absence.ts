/** How long an unpaid job keeps its units while its requester is offline (README, section 9). */
import { DEFAULT_TERMS, TERMS_BOUNDS } from '../limits.ts'
import type { Terms } from '../messages/messages.ts'
import type { AbsencePolicy } from '../messages/market.ts'

export type AbsenceTerms = Pick<Terms, 'orphanMs' | 'unattended'>

/**
 * Requests that the lease survive for its whole term. `orphanMs` then only limits how long a member stays without
 * both the requester and the lead, and is set to its maximum.
 */
export const UNATTENDED_TERMS: AbsenceTerms = Object.freeze({ orphanMs: TERMS_BOUNDS.orphanMs[1], unattended: true })

/**
 * How long the requester can be offline before another job may evict the lease. Infinity means never.
 * @param policy from the provider's bid or grant
 */
export function survivesAbsenceMs({ orphanMs, unattended }: AbsenceTerms, policy: AbsencePolicy | undefined): number {
  const unattendedMs = policy?.knowsRequester === true ? Infinity : DEFAULT_TERMS.orphanMs
  return Math.min(unattended === true ? unattendedMs : orphanMs, policy?.maxMs || Infinity)
}
