/** Job filters, for jobs in memory or in the history. The node and the CLI both use this module, so it does no IO. */
import { EndCause, ReasonCode } from '../../../protocol/messages/messages.ts'
import { JobPhase, type JobQuery, type JobView, type ListedJob } from '../job.ts'
import { matchesParent, type Parent } from '../parent.ts'

/** Aliases for several phases or causes. `failed` covers every unsuccessful end except a stop by the user. */
const STATE_ALIASES = ['active', 'failed'] as const

/** What `JobQuery.states` accepts: the phase of a job or, after its end, the cause of the end. */
export const JOB_STATES: readonly string[] = [
  ...new Set([...STATE_ALIASES, ...Object.values(JobPhase), ...Object.values(EndCause)])
]

/** A job's position in the sort order. */
export type Position = Pick<JobView, 'submittedAt' | 'job'>

/** The fields that a query can match. */
export interface JobFacts extends Position {
  name: string
  parent: Parent | undefined
  states: string[]
  isPlan: boolean
  commands: string
}

export function factsOf(view: ListedJob): JobFacts {
  const { job, submittedAt, name, parent, command, typedCommand = [] } = view
  const commands = [command.join(' '), typedCommand.join(' ')].join('\n')
  return { job, submittedAt, name, parent, states: statesOf(view), isPlan: isOnlyPlan(view), commands }
}

/** Whether a job matches the query, ignoring `limit` and `before`. */
export function matchesQuery(view: ListedJob, query: JobQuery): boolean {
  return matchesFacts(factsOf(view), query)
}

export function matchesFacts(facts: JobFacts, query: JobQuery): boolean {
  const { states, sinceAt, untilAt, name, parent, text, id, plans } = query
  return (
    (states === undefined || states.some((state) => facts.states.includes(state))) &&
    (plans !== false || !facts.isPlan) &&
    (sinceAt === undefined || facts.submittedAt >= sinceAt) &&
    (untilAt === undefined || facts.submittedAt <= untilAt) &&
    (parent === undefined || matchesParent(facts.parent, parent)) &&
    (name === undefined || facts.name === name) &&
    (id === undefined || facts.job.startsWith(id)) &&
    (text === undefined || `${facts.name}\n${facts.commands}`.toLowerCase().includes(text.toLowerCase()))
  )
}

/** Whether the job was only planned, and never ran. */
function isOnlyPlan({ dryRun, phase, outcome, startedAt, logParts = [] }: JobView): boolean {
  if (startedAt !== undefined || logParts.length > 0) return false
  return dryRun === true || phase === JobPhase.planned || outcome?.reasonCode === ReasonCode.planOnly
}

function statesOf({ phase, outcome, dryRun }: JobView): string[] {
  if (phase !== JobPhase.ended) return ['active', phase]
  if (outcome === undefined) return [phase]
  const { cause } = outcome
  if (dryRun === true && cause !== EndCause.succeeded) return [phase]
  return cause === EndCause.succeeded || cause === EndCause.stopped ? [phase, cause] : [phase, cause, 'failed']
}

/** Orders jobs from the newest to the oldest. Jobs of the same millisecond are ordered by their ids. */
export function newestFirst(a: Position, b: Position): number {
  if (a.submittedAt !== b.submittedAt) return b.submittedAt - a.submittedAt
  if (a.job === b.job) return 0
  return a.job < b.job ? 1 : -1
}
