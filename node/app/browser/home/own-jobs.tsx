/** The user's own jobs and workloads that are running or queued. */
import type { JSX } from 'preact'
import { type GroupedPage, rowsOf } from '../../../workloads/list/page.ts'
import { useLive } from '../api.tsx'
import { JobTable } from '../jobs/job-table.tsx'
import { Card } from '../parts/layout.tsx'

const POLL_INTERVAL_MS = 3000
const MAX_ROWS = 5

export function OwnJobs(): JSX.Element | null {
  const { data } = useLive<GroupedPage>(`jobs?group=true&state=active&plans=false&limit=${MAX_ROWS}`, POLL_INTERVAL_MS)
  const rows = rowsOf(data === undefined ? [] : [data])
  if (data === undefined || rows.length === 0) return null
  return (
    <Card
      title="Your active jobs"
      about={data.next === undefined ? undefined : `The newest ${MAX_ROWS}`}
      action={<a href="#/jobs">View all</a>}
    >
      <JobTable label="Your active jobs" jobs={rows} />
    </Card>
  )
}
