/** Lists the jobs and workloads of this node and the deputy, or the jobs of one workload, newest first. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { type GroupedPage, rowsOf } from '../../../workloads/list/page.ts'
import { apiRequest, useLive } from '../api.tsx'
import { Button } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice } from '../parts/layout.tsx'
import { DeputyNotes, mergeRows, useDeputyRows } from './deputy.tsx'
import { Job } from './job.tsx'
import { JobTable } from './job-table.tsx'
import { Workload } from './workload.tsx'

const POLL_INTERVAL_MS = 3000
const PAGE_SIZE = 50
const STATE_FILTERS = { '': 'All', active: 'Active', failed: 'Failed' }

export function Jobs({ rest }: { rest: string }): JSX.Element {
  if (rest === '') return <JobList />
  // `rest` is the route after `#/jobs/`: a job ID, or a workload such as `map/render`.
  return rest.includes('/') ? <JobList parent={rest} key={rest} /> : <Job job={rest} key={rest} />
}

function JobList({ parent }: { parent?: string }): JSX.Element {
  const [state, setState] = useState('')
  const [text, setText] = useState('')
  const filter = { ...(state && { state }), ...(text && { text }) }
  const query = new URLSearchParams({
    limit: String(PAGE_SIZE),
    plans: 'false',
    group: 'true',
    ...(parent && { parent }),
    ...filter
  }).toString()
  const { data, failure } = useLive<GroupedPage>(`jobs?${query}`, POLL_INTERVAL_MS)
  const deputyRows = useDeputyRows(parent === undefined ? filter : undefined)
  const [older, setOlder] = useState<{ query: string; pages: GroupedPage[] }>({ query, pages: [] })
  const pages = older.query === query ? older.pages : []
  const nextCursor = (pages.at(-1) ?? data)?.next
  const loadOlder = async (): Promise<void> => {
    const page = await apiRequest<GroupedPage>('GET', `jobs?${query}&before=${nextCursor}`)
    setOlder({ query, pages: [...pages, page] })
  }
  const loaded = data === undefined ? [] : [data, ...pages]
  const own = rowsOf(parent === undefined ? loaded : loaded.map((page) => ({ jobs: page.jobs })))
  const jobs = mergeRows(own, deputyRows, nextCursor !== undefined)
  const emptyText = parent === undefined ? 'No jobs yet. Start one under Run.' : 'No jobs.'
  const isFiltered = state !== '' || text !== ''
  return (
    <>
      {parent === undefined ? <h1>Jobs</h1> : <Workload address={parent} />}
      <Card
        title={parent === undefined ? 'Your jobs' : 'Its jobs'}
        action={
          <>
            <label>
              <span class="unseen">State</span>
              <select onChange={({ currentTarget }) => setState(currentTarget.value)}>
                {Object.entries(STATE_FILTERS).map(([value, name]) => (
                  <option value={value}>{name}</option>
                ))}
              </select>
            </label>
            <label>
              <span class="unseen">Search</span>
              <input
                type="search"
                placeholder="Name or command"
                onInput={({ currentTarget }) => setText(currentTarget.value.trim())}
              />
            </label>
          </>
        }
      >
        <ErrorNotice failure={failure} />
        <DeputyNotes of={deputyRows} />
        {data !== undefined && jobs.length === 0 && <Empty>{isFiltered ? 'No jobs match.' : emptyText}</Empty>}
        <JobTable label="Jobs" jobs={jobs} />
        {nextCursor !== undefined && <Button onClick={loadOlder}>Older jobs</Button>}
      </Card>
    </>
  )
}
