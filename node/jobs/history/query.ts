/** Selects jobs, in memory or from the history. The node and the command line both use it, so it does no IO. */
import { EndCause } from '../../../protocol/messages/messages.ts'
import { JobPhase, type JobQuery, type JobView, type ListedJob } from '../job.ts'
import { isCalled } from '../parent.ts'

/** Words that stand for several phases or causes. `failed` is every bad end that the user did not ask for. */
const GROUPS = ['active', 'failed'] as const

/** What `JobQuery.states` accepts: the phase of a job or, after its end, the cause of the end. */
export const JOB_STATES: readonly string[] = [
  ...new Set([...GROUPS, ...Object.values(JobPhase), ...Object.values(EndCause)])
]

/** Whether a job fits everything in the query but `limit` and `before`. */
export function matchesQuery(view: ListedJob, query: JobQuery): boolean {
  const { states, sinceAt, untilAt, name, parent, text, id, plans } = query
  return (
    (states === undefined || states.some((state) => isIn(view, state))) &&
    (plans !== false || !isOnlyPlan(view)) &&
    (sinceAt === undefined || view.submittedAt >= sinceAt) &&
    (untilAt === undefined || view.submittedAt <= untilAt) &&
    (parent === undefined || isCalled(view.parent, parent)) &&
    (name === undefined || view.name === name) &&
    (id === undefined || view.job.startsWith(id)) &&
    (text === undefined ||
      `${view.name}\n${view.command.join(' ')}\n${view.typedCommand?.join(' ') ?? ''}`
        .toLowerCase()
        .includes(text.toLowerCase()))
  )
}

/** Reads the outcome too, which is all that the history of older versions has. */
function isOnlyPlan({ dryRun, phase, outcome, startedAt, logParts = [] }: JobView): boolean {
  if (startedAt !== undefined || logParts.length > 0) return false
  return dryRun === true || phase === JobPhase.planned || /^(dry run:|the plan was )/.test(outcome?.detail ?? '')
}

/** Older versions did not mark them, but only a dry run succeeds without starting a program. */
export function isDryRun({ dryRun, outcome, startedAt }: Pick<JobView, 'dryRun' | 'outcome' | 'startedAt'>): boolean {
  return dryRun === true || (outcome?.cause === EndCause.succeeded && startedAt === undefined)
}

function isIn({ phase, outcome, dryRun }: JobView, state: string): boolean {
  if (state === 'active') return phase !== JobPhase.ended
  if (phase === state) return true
  if (phase !== JobPhase.ended || outcome === undefined) return false
  const { cause } = outcome
  if (dryRun === true && cause !== EndCause.succeeded) return false
  return cause === state || (state === 'failed' && cause !== EndCause.succeeded && cause !== EndCause.stopped)
}

/** Orders jobs from the newest to the oldest. Jobs of the same millisecond are ordered by their ids. */
export function newestFirst(a: Pick<JobView, 'submittedAt' | 'job'>, b: Pick<JobView, 'submittedAt' | 'job'>): number {
  if (a.submittedAt !== b.submittedAt) return b.submittedAt - a.submittedAt
  if (a.job === b.job) return 0
  return a.job < b.job ? 1 : -1
}
