/** How long the members of a job that cannot restart wait for each other (README, section 9). */
import type { Terms } from '../messages/messages.ts'
import { MAX_UNPAID_MS } from '../payment/channel.ts'

/** The longest outage of a link that such a job is promised to survive. */
export const SURVIVED_OUTAGE_MS = 300_000

/** The value of `Terms.outageMs`, which leaves a minute to reconnect. */
export const OUTAGE_MS: number = SURVIVED_OUTAGE_MS + 60_000

/**
 * How long a member may be silent, or 0 if the usual timeouts apply.
 * @param needsRenewals whether its lease is paid and has no advance, so that it does not outlast a longer outage
 */
export function toleratedOutageMs({ outageMs = 0 }: Pick<Terms, 'outageMs'>, needsRenewals: boolean): number {
  return Math.min(outageMs, needsRenewals ? MAX_UNPAID_MS : OUTAGE_MS)
}
