/** Applies the filters of the job list to a deputy's report. */
import { matchesQuery } from '../jobs/history/query.ts'
import type { JobQuery } from '../jobs/job.ts'
import { parentKey } from '../jobs/parent.ts'
import { searchesAmongUnmatched } from '../workloads/list/unmatched.ts'
import { isWorkload, newestRowFirst, positionOf, type Row } from '../workloads/list/page.ts'
import { rowMatches } from '../workloads/list/rows.ts'
import { type Section, sectionOf } from './list.ts'
import type { DeputyReport } from './report.ts'

export interface MatchingRows {
  /** Newest first. */
  rows: Row[]
  /** Matching rows from before this time may be missing. It is 0 if none is. */
  knownSinceAt: number
}

/** Gives the rows that the deputy's node would list. */
export function reportedRows(report: DeputyReport | undefined, query: JobQuery, isGrouped: boolean): MatchingRows {
  const list = { rows: sectionOf(report, 'rows'), jobs: sectionOf(report, 'jobs') }
  const jobs = list.jobs.rows
  if (!isGrouped) return { rows: jobs.filter((job) => matchesQuery(job, query)), knownSinceAt: knownSinceAt(list.jobs) }
  const rows: Row[] = list.rows.rows
  const matching = rows.filter((row) => (isWorkload(row) ? rowMatches(row, query) : matchesQuery(row, query)))
  const searches = searchesAmongUnmatched(rows.filter(isWorkload), query)
  const looseJobs = jobs.filter((job) =>
    searches.some(
      ({ within, states }) =>
        job.parent !== undefined && within.includes(parentKey(job.parent)) && matchesQuery(job, { ...query, states })
    )
  )
  return {
    rows: [...matching, ...looseJobs].sort(newestRowFirst),
    knownSinceAt: Math.max(knownSinceAt(list.rows), searches.length === 0 ? 0 : knownSinceAt(list.jobs))
  }
}

function knownSinceAt({ rows, lacks }: Section<Row>): number {
  const oldest = rows.at(-1)
  if (lacks === 'none') return 0
  return lacks === 'older' && oldest !== undefined ? positionOf(oldest).submittedAt : Infinity
}
