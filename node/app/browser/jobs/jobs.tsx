/** The jobs of this node, the newest first. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { JobPage } from '../../../jobs/job.ts'
import { ask, useLive } from '../api.tsx'
import { Button } from '../parts/controls.tsx'
import { Card, Empty, Failed } from '../parts/layout.tsx'
import { Job } from './job.tsx'
import { JobTable } from './job-table.tsx'

const EVERY_MS = 3000
const PAGE = 50
const STATES = { '': 'All', active: 'Active', failed: 'Failed' }

export function Jobs({ rest }: { rest: string }): JSX.Element {
  return rest === '' ? <List /> : <Job job={rest} key={rest} />
}

function List(): JSX.Element {
  const [state, setState] = useState('')
  const [text, setText] = useState('')
  const query = new URLSearchParams({
    limit: String(PAGE),
    plans: 'false',
    ...(state && { state }),
    ...(text && { text })
  }).toString()
  const { data, failure } = useLive<JobPage>(`jobs?${query}`, EVERY_MS)
  const [older, setOlder] = useState<{ query: string; pages: JobPage[] }>({ query, pages: [] })
  const pages = older.query === query ? older.pages : []
  const next = (pages.at(-1) ?? data)?.next
  const more = async (): Promise<void> => {
    const page = await ask<JobPage>('GET', `jobs?${query}&before=${next}`)
    setOlder({ query, pages: [...pages, page] })
  }
  const first = data?.jobs ?? []
  const known = new Set(first.map(({ job }) => job))
  const jobs = [...first, ...pages.flatMap((page) => page.jobs).filter(({ job }) => !known.has(job))]
  const isFiltered = state !== '' || text !== ''
  return (
    <>
      <h1>Jobs</h1>
      <Card
        title="Your jobs"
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
        {data !== undefined && jobs.length === 0 && (
          <Empty>{isFiltered ? 'No jobs match.' : 'No jobs yet. Start one with `swarm run -- python train.py`.'}</Empty>
        )}
        <JobTable label="Jobs" jobs={jobs} />
        {next !== undefined && <Button onClick={more}>Older jobs</Button>}
      </Card>
    </>
  )
}
