/** The wording of the audit trail, for the CLI and the dashboard. */
import type { DeletionState, HolderView } from '../../../jobs/audit/holder.ts'
import { dateTime } from './units.ts'

export const NOT_PROOF = "A confirmed deletion is the provider's signed statement, not proof."

export function coverageText(sinceAt: number): string {
  return `The trail began ${dateTime(sinceAt)}. Earlier jobs are listed only if they are in the history and used --data with this name, without spares or earlier attempts.`
}

/** It can contain a provider's text. */
export function deletionText({ deletion, reason, remaining = [] }: HolderView): string {
  const kinds = new Set(remaining.map(({ kind }) => (kind === 'data' ? 'data' : 'a Python environment')))
  const texts: Record<DeletionState, string> = {
    'not-requested': 'not requested',
    deferred: `deferred: ${reason}`,
    open: `open: ${reason}`,
    unable: 'unable: it runs Swarm 0.3.0 or older',
    shared: `says it deleted all but ${[...kinds].join(' and ')} that another requester also uses`,
    confirmed: 'says it deleted'
  }
  return texts[deletion]
}

/** Until it confirms the deletion, a provider may still have the data. */
export function untilText({ confirmedAt, remaining = [] }: HolderView): string {
  return confirmedAt === undefined || remaining.some(({ kind }) => kind === 'data') ? 'now' : dateTime(confirmedAt)
}
