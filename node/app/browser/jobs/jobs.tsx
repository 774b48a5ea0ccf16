/** The jobs and workloads of this node, or the jobs of one workload, the newest first. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { type GroupedPage, rowsOf } from '../../../workloads/list/page.ts'
import { ask, useLive } from '../api.tsx'
import { Button } from '../parts/controls.tsx'
import { Card, Empty, Failed } from '../parts/layout.tsx'
import { Job } from './job.tsx'
import { JobTable } from './job-table.tsx'
import { Workload } from './workload.tsx'

const EVERY_MS = 3000
const PAGE = 50
const STATES = { '': 'All', active: 'Active', failed: 'Failed' }

export function Jobs({ rest }: { rest: string }): JSX.Element {
  if (rest === '') return <List />
  // A workload is addressed like `map/render`.
  return rest.includes('/') ? <List parent={rest} key={rest} /> : <Job job={rest} key={rest} />
}

function List({ parent }: { parent?: string }): JSX.Element {
  const [state, setState] = useState('')
  const [text, setText] = useState('')
  const query = new URLSearchParams({
    limit: String(PAGE),
    plans: 'false',
    group: 'true',
    ...(parent && { parent }),
    ...(state && { state }),
    ...(text && { text })
  }).toString()
  const { data, failure } = useLive<GroupedPage>(`jobs?${query}`, EVERY_MS)
  const [older, setOlder] = useState<{ query: string; pages: GroupedPage[] }>({ query, pages: [] })
  const pages = older.query === query ? older.pages : []
  const next = (pages.at(-1) ?? data)?.next
  const more = async (): Promise<void> => {
    const page = await ask<GroupedPage>('GET', `jobs?${query}&before=${next}`)
    setOlder({ query, pages: [...pages, page] })
  }
  const loaded = data === undefined ? [] : [data, ...pages]
  const jobs = rowsOf(parent === undefined ? loaded : loaded.map((page) => ({ jobs: page.jobs })))
  const none = parent === undefined ? 'No jobs yet. Start one under Run.' : 'No jobs.'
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
                {Object.entries(STATES).map(([value, name]) => (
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
        <Failed failure={failure} />
        {data !== undefined && jobs.length === 0 && <Empty>{isFiltered ? 'No jobs match.' : none}</Empty>}
        <JobTable label="Jobs" jobs={jobs} />
        {next !== undefined && <Button onClick={more}>Older jobs</Button>}
      </Card>
    </>
  )
}
