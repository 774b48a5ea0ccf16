/** The user's own jobs and workloads that are running or queued. */
import type { JSX } from 'preact'
import { type GroupedPage, rowsOf } from '../../../workloads/list/page.ts'
import { useLive } from '../api.tsx'
import { DeputyNotes, mergeRows, useDeputyRows } from '../jobs/deputy.tsx'
import { JobTable } from '../jobs/job-table.tsx'
import { Card } from '../parts/layout.tsx'

const POLL_INTERVAL_MS = 3000
const MAX_ROWS = 5

export function OwnJobs(): JSX.Element {
  const { data } = useLive<GroupedPage>(`jobs?group=true&state=active&plans=false&limit=${MAX_ROWS}`, POLL_INTERVAL_MS)
  const deputyRows = useDeputyRows({ state: 'active' })
  const rows = mergeRows(rowsOf(data === undefined ? [] : [data]), deputyRows)
  // A long history must not put a warning about missing rows on the first page.
  const notes = <DeputyNotes of={{ ...deputyRows, isComplete: true }} />
  if (data === undefined || rows.length === 0) return notes
  return (
    <Card
      title="Your active jobs"
      about={data.next === undefined && rows.length <= MAX_ROWS ? undefined : `The newest ${MAX_ROWS}`}
      action={<a href="#/jobs">View all</a>}
    >
      {notes}
      <JobTable label="Your active jobs" jobs={rows.slice(0, MAX_ROWS)} />
    </Card>
  )
}
