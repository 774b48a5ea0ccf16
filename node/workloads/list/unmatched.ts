/** If a workload does not match a query, those of its jobs that match on their own are shown individually. */
import type { JobQuery } from '../../jobs/job.ts'
import { parentKey } from '../../jobs/parent.ts'
import { isActive, matchesNameAndText, rowMatches, WORKLOAD_STATES, type WorkloadRow } from './rows.ts'

export interface JobSearch {
  /** The keys of workloads. */
  within: string[]
  /** Replaces those of the query. */
  states: JobQuery['states']
}

export function searchesAmongUnmatched(workloads: readonly WorkloadRow[], query: JobQuery): JobSearch[] {
  const unmatched = workloads.filter((row) => !rowMatches(row, query))
  const jobStates = query.states?.filter((state) => !WORKLOAD_STATES.has(state)) ?? []
  const liveStates = query.states?.filter((state) => state === 'active' || state === 'running') ?? []
  return [
    { within: unmatched.filter((row) => shouldSearchJobs(row, query)).map(parentKey), states: query.states },
    { within: unmatched.map(parentKey), states: jobStates },
    // A job that outlives its workload may still cost money.
    { within: unmatched.filter((row) => !isActive(row)).map(parentKey), states: liveStates }
  ].filter(({ within, states }) => within.length > 0 && states?.length !== 0)
}

/**
 * Whether the query may match only the workload's jobs: it has a job ID, or text that may be specific to a trial or
 * step.
 */
function shouldSearchJobs(workload: WorkloadRow, query: JobQuery): boolean {
  const hasJobSpecificText = workload.kind === 'study' || workload.kind === 'pipeline'
  return query.id !== undefined || (hasJobSpecificText && !matchesNameAndText(workload, query))
}
