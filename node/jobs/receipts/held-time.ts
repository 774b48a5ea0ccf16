/** The time that counts as a lease's use, in reports and against a project's hours. */
import { EndCause } from '../../../protocol/messages/messages.ts'

interface EndedLease {
  cause: string
  startedAt: number
  endedAt: number
  ranMs: number
}

/**
 * How long an ended lease occupied its units. That can exceed its billed time, `ranMs`, because nobody signs for a job
 * whose requester is offline. After a restart, only the billed time is known.
 */
export function heldMsOf({ cause, startedAt, endedAt, ranMs }: EndedLease): number {
  return cause === EndCause.restarted ? ranMs : Math.max(ranMs, endedAt - startedAt)
}
