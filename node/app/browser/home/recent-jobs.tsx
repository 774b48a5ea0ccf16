/** The last jobs and workloads that ended, for a machine that only submits jobs. */
import type { JSX } from 'preact'
import { type GroupedPage, rowsOf } from '../../../workloads/list/page.ts'
import { useLive } from '../api.tsx'
import { mergeRows, useDeputyRows } from '../jobs/deputy.tsx'
import { JobTable } from '../jobs/job-table.tsx'
import { Card, Empty } from '../parts/layout.tsx'

const POLL_INTERVAL_MS = 5000
const MAX_ROWS = 5

export function RecentJobs(): JSX.Element | null {
  const { data } = useLive<GroupedPage>(`jobs?group=true&state=ended&plans=false&limit=${MAX_ROWS}`, POLL_INTERVAL_MS)
  const deputyRows = useDeputyRows({ state: 'ended' })
  if (data === undefined) return null
  const rows = mergeRows(rowsOf([data]), deputyRows).slice(0, MAX_ROWS)
  return (
    <Card title="Your recent jobs" action={<a href="#/jobs">All jobs</a>}>
      {rows.length === 0 && <Empty>No job has ended yet.</Empty>}
      <JobTable label="Your recent jobs" jobs={rows} />
    </Card>
  )
}
