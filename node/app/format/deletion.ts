/**
 * Text for the CLI and the dashboard about the audit trail: the record of which providers (holders) received a job's
 * data, and whether they deleted it.
 */
import type { DeletionState, HolderView } from '../../jobs/audit/holder.ts'
import type { TrailGap } from '../../jobs/audit/trail.ts'
import { dateTime } from './units.ts'

export const DELETION_DISCLAIMER = "A confirmed deletion is the provider's signed statement, not proof."

export function coverageText({ sinceAt, gaps = [] }: { sinceAt: number; gaps?: TrailGap[] | undefined }): string {
  const gapNotes = gaps.map(
    ({ fromAt, untilAt }) =>
      ` This node was restored from a backup, so it has no records from ${dateTime(fromAt)} to ${dateTime(untilAt)}.`
  )
  return `The trail began ${dateTime(sinceAt)}. Older jobs lack spares and earlier attempts. They, and jobs from before the dataset was named, are listed only if they got its files, or results derived from them, through --data.${gapNotes.join('')}`
}

/** The result may contain untrusted text from a provider. */
export function deletionText({ deletion, reason, remaining = [] }: Omit<HolderView, 'role'>): string {
  const kinds = new Set(remaining.map(({ kind }) => (kind === 'data' ? 'data' : 'a Python environment')))
  const texts: Record<DeletionState, string> = {
    'not-requested': 'not requested',
    deferred: `deferred: ${reason}`,
    open: `open: ${reason}`,
    shared: `says it deleted all but ${[...kinds].join(' and ')} that another requester also uses`,
    confirmed: 'says it deleted'
  }
  return texts[deletion]
}

/** Until when a provider may have held the data: `now`, unless it has confirmed the deletion. */
export function untilText({ confirmedAt, remaining = [] }: Omit<HolderView, 'role'>): string {
  return confirmedAt === undefined || remaining.some(({ kind }) => kind === 'data') ? 'now' : dateTime(confirmedAt)
}
