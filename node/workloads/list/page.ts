/** A page of the grouped list, and the order of its rows. The CLI and the dashboard use this module too. */
import { parentKey } from '../../jobs/parent.ts'
import { newestFirst, type Position } from '../../jobs/history/query.ts'
import type { JobPage, ListedJob } from '../../jobs/job.ts'
import type { WorkloadRow } from './rows.ts'

export type Row = ListedJob | WorkloadRow

export interface GroupedPage extends JobPage {
  /** Absent if the request did not ask for groups. */
  workloads?: WorkloadRow[] | undefined
}

export function isWorkload(row: Row): row is WorkloadRow {
  return 'kind' in row
}

export function positionOf(row: Row): Position {
  if (!isWorkload(row)) return { submittedAt: row.submittedAt, job: row.job }
  return { submittedAt: Math.max(row.submittedAt, row.lastJobAt ?? 0), job: parentKey(row) }
}

export function newestRowFirst(a: Row, b: Row): number {
  return newestFirst(positionOf(a), positionOf(b))
}

/** Merges consecutive pages. A row that moved to another page between requests is listed once. */
export function rowsOf(pages: readonly GroupedPage[]): Row[] {
  const all = pages.flatMap(({ jobs, workloads = [] }): Row[] => [...jobs, ...workloads])
  const copies = Map.groupBy(all, (row) => positionOf(row).job)
  return [...copies.values()].flatMap((rows) => rows.slice(0, 1)).sort(newestRowFirst)
}
