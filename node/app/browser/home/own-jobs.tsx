/** The user's own jobs that are running or queued. */
import type { JSX } from 'preact'
import type { JobPage } from '../../../jobs/job.ts'
import { useLive } from '../api.tsx'
import { JobTable } from '../jobs/job-table.tsx'
import { Card } from '../parts/layout.tsx'

const EVERY_MS = 3000
const SHOWN = 5

export function OwnJobs(): JSX.Element | null {
  const { data } = useLive<JobPage>(`jobs?state=active&plans=false&limit=${SHOWN}`, EVERY_MS)
  if (data === undefined || data.jobs.length === 0) return null
  return (
    <Card
      title="Your active jobs"
      about={data.next === undefined ? undefined : `The newest ${SHOWN}`}
      action={<a href="#/jobs">View all</a>}
    >
      <JobTable label="Your active jobs" jobs={data.jobs} />
    </Card>
  )
}
