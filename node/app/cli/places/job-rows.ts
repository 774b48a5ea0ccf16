/** Adds the deputy's rows to those of `swarm ps`. */
import { reportedRows } from '../../../deputies/reported-rows.ts'
import type { JobQuery } from '../../../jobs/job.ts'
import { matchesParent } from '../../../jobs/parent.ts'
import { isWorkload, newestRowFirst, positionOf, type Row } from '../../../workloads/list/page.ts'
import type { WorkloadRow } from '../../../workloads/list/rows.ts'
import type { DeputyWork } from '../../remote/deputy-work.ts'

const PAGE_SIZE = 500
/** Another machine's pages might never end. */
const MAX_PAGES = 200

export interface RowsRequest {
  query: JobQuery
  isGrouped: boolean
  limit: number
  /** The query for the API, without the page. */
  search: Record<string, string>
}

export interface MergedRows {
  rows: Row[]
  /** Whether older rows match too. */
  hasMore: boolean
  isComplete: boolean
}

/** The deputy is asked only if a row that the report lacks could be among the newest `limit`. */
export async function withDeputyRows(
  deputy: DeputyWork,
  own: readonly Row[],
  request: RowsRequest
): Promise<MergedRows> {
  const { query, isGrouped, limit } = request
  const merge = (rows: readonly Row[]): Row[] => [...own, ...rows.map((row) => deputy.listed(row))].sort(newestRowFirst)
  const { rows, knownSinceAt } = reportedRows(deputy.view.report, query, isGrouped)
  const merged = merge(rows)
  const last = merged[limit - 1]
  // A workload is listed while it is active, however old it is.
  const isWholePeriod = knownSinceAt <= (isGrouped ? 0 : (query.sinceAt ?? 0))
  if (isWholePeriod || (last !== undefined && positionOf(last).submittedAt >= knownSinceAt))
    return { rows: merged.slice(0, limit), hasMore: merged.length > limit || !isWholePeriod, isComplete: true }
  const asked = await askRows(deputy, request)
  const all = asked === undefined ? merged : merge(asked.rows)
  return {
    rows: all.slice(0, limit),
    hasMore: all.length > limit || asked?.hasMore === true,
    isComplete: asked?.isComplete === true
  }
}

/** The deputy's workloads of this name. Undefined if it may have one, and cannot be asked. */
export async function deputyWorkloads(deputy: DeputyWork, parent: string): Promise<WorkloadRow[] | undefined> {
  const named = (rows: readonly Row[]): WorkloadRow[] =>
    rows.filter(isWorkload).flatMap((row) => (matchesParent(row, parent) ? deputy.listed(row) : []))
  const { rows, lacks } = deputy.reported('rows')
  if (named(rows).length > 0 || (lacks === 'none' && deputy.isReachable)) return named(rows)
  const asked = await deputy.ask('rows', { parent: parent.slice(0, 64), group: 'true', limit: '1' })
  return asked && named(asked.rows)
}

async function askRows(deputy: DeputyWork, { isGrouped, limit, search }: RowsRequest): Promise<MergedRows | undefined> {
  const rows: Row[] = []
  let isComplete = true
  let before: string | undefined
  for (let count = 0; count < MAX_PAGES; count++) {
    const size = String(Math.min(PAGE_SIZE, limit - rows.length))
    const page = await deputy.ask(isGrouped ? 'rows' : 'jobs', { ...search, limit: size, ...(before && { before }) })
    if (page === undefined) return undefined
    rows.push(...page.rows)
    isComplete &&= page.lacks !== 'any'
    before = page.next
    if (before === undefined || rows.length >= limit) return { rows, hasMore: before !== undefined, isComplete }
  }
  return { rows, hasMore: true, isComplete: false }
}
