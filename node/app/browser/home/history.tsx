/** The jobs that have lately ended on this machine. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { causeName } from '../../../core/text/end-cause.ts'
import type { HostedView } from '../../../jobs/node.ts'
import { ago, DAY_MS, duration } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { Button } from '../parts/controls.tsx'
import { Card, ErrorNotice, Table, UntrustedText } from '../parts/layout.tsx'
import { OwnerActions, personText } from '../parts/owner-actions.tsx'

const POLL_INTERVAL_MS = 5000
const DAYS = 7
const INITIAL_ROW_LIMIT = 5

/** @param self this node's peer ID */
export function HostedHistory({ self }: { self: string }): JSX.Element | null {
  const [fromAt] = useState(Date.now() - DAYS * DAY_MS)
  const { data, failure } = useLive<{ jobs: HostedView[] }>(`provider/history?fromAt=${fromAt}`, POLL_INTERVAL_MS)
  const [rowLimit, setRowLimit] = useState(INITIAL_ROW_LIMIT)
  const jobs = data?.jobs.toSorted((a, b) => b.endedAt - a.endedAt) ?? []
  if (jobs.length === 0 && failure === undefined) return null
  return (
    <Card title="History" about={`Jobs that ended on this machine in the last ${DAYS} days`}>
      <ErrorNotice failure={failure} />
      <Table
        label="Ended jobs"
        heads={['Job', 'Requester', 'Duration', 'Ended', '']}
        rows={jobs.slice(0, rowLimit)}
        keyOf={({ job, attempt, endedAt }) => `${job}/${attempt}/${endedAt}`}
        cells={(job) => [
          <>
            <UntrustedText>{job.name || job.job}</UntrustedText> <span class="muted">{causeName(job.cause)}</span>
          </>,
          job.requester === self ? 'you' : <UntrustedText>{personText(job)}</UntrustedText>,
          duration(job.ranMs),
          ago(job.endedAt, Date.now()),
          <OwnerActions person={job} />
        ]}
      />
      {jobs.length > rowLimit && <Button onClick={() => setRowLimit(rowLimit * 5)}>Older jobs</Button>}
    </Card>
  )
}
