/** What the command line says about a program that failed and whose sandbox is kept (`--hold`). */
import type { JobView } from '../../../../jobs/job.ts'
import { duration } from '../../../format/units.ts'
import { outcomeText } from '../../../job-text/outcome.ts'

/** How the program failed, for how long its sandbox is kept, and what the user can do now. */
export function heldLines(view: Pick<JobView, 'job' | 'members' | 'startedAt' | 'held'>, now: number): string[] {
  const { job, held } = view
  if (held === undefined) return []
  const left = duration(Math.max(0, Math.round((held.untilAt - now) / 1000) * 1000))
  return [
    `${outcomeText(view, held.outcome)}; its sandbox is kept for ${left} and billed`,
    `debug it: swarm job exec ${job}`,
    `stop it:  swarm job stop ${job}`
  ]
}
