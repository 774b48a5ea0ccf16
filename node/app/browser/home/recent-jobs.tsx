/** The last jobs that ended, for a machine that only submits jobs. */
import type { JSX } from 'preact'
import type { JobPage } from '../../../jobs/job.ts'
import { useLive } from '../api.tsx'
import { JobTable } from '../jobs/job-table.tsx'
import { Card, Empty } from '../parts/layout.tsx'

const EVERY_MS = 5000
const SHOWN = 5

export function RecentJobs(): JSX.Element | null {
  const { data } = useLive<JobPage>(`jobs?state=ended&plans=false&limit=${SHOWN}`, EVERY_MS)
  if (data === undefined) return null
  return (
    <Card title="Your recent jobs" action={<a href="#/jobs">All jobs</a>}>
      {data.jobs.length === 0 && <Empty>No job has ended yet.</Empty>}
      <JobTable label="Your recent jobs" jobs={data.jobs} />
    </Card>
  )
}
