/** The CLI's message for a failed program whose sandbox is kept (`--hold`). */
import type { JobView } from '../../../../jobs/job.ts'
import { duration } from '../../../format/units.ts'
import { outcomeText } from '../../../job-text/outcome.ts'

/** Says how the program failed, how long its sandbox is kept, and which commands to run next. */
export function heldLines(view: Pick<JobView, 'job' | 'members' | 'startedAt' | 'held'>, now: number): string[] {
  const { job, held } = view
  if (held === undefined) return []
  const timeLeft = duration(Math.max(0, Math.round((held.untilAt - now) / 1000) * 1000))
  return [
    `${outcomeText(view, held.outcome)}; its sandbox is kept for ${timeLeft} and billed`,
    `debug it: swarm job exec ${job}`,
    `stop it:  swarm job stop ${job}`
  ]
}
