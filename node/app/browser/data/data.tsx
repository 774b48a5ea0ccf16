/** The audit trail: which providers have held a copy of a dataset. */
import type { JSX } from 'preact'
import { coverageText, deletionText, DELETION_DISCLAIMER, untilText } from '../../format/deletion.ts'
import { relationText } from '../../format/relation.ts'
import { dateTime, shortPeer } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { useDeputyRows } from '../jobs/deputy.tsx'
import { ConfirmButton } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, LocalOnly, Table, UntrustedText } from '../parts/layout.tsx'
import type { DatasetTrailJson } from '../../../jobs/audit/schema.ts'

const REFRESH_MS = 5000

/** @param rest the part of the route after `#/data/`: the name of the selected dataset */
export function Data({ rest }: { rest: string }): JSX.Element {
  const { data, failure } = useLive<{ datasets: Array<{ name: string }> }>('audit/names', REFRESH_MS)
  const selectedName = rest || data?.datasets[0]?.name
  const { deputy } = useDeputyRows({ state: 'active' })
  return (
    <>
      <h1>Data</h1>
      <ErrorNotice failure={failure} />
      {deputy !== undefined && (
        <p class="notice warn">
          This page leaves out your deputy on <UntrustedText>{deputy.host.name}</UntrustedText> and its jobs. To include
          them, run <code>swarm data where NAME</code> or <code>swarm data forget NAME</code>.
        </p>
      )}
      {data?.datasets.length === 0 && (
        <Empty>
          No datasets yet. Add one with <code>swarm data add corpus ./corpus</code>
        </Empty>
      )}
      <p class="actions">
        {selectedName !== undefined && <span class="muted">Datasets:</span>}
        {data?.datasets.map(({ name }) => (
          <a href={`#/data/${name}`} aria-current={name === selectedName}>
            {name}
          </a>
        ))}
      </p>
      {selectedName !== undefined && <Holders key={selectedName} name={selectedName} />}
    </>
  )
}

function Holders({ name }: { name: string }): JSX.Element {
  const path = `audit/data/${encodeURIComponent(name)}`
  const { data, failure } = useLive<DatasetTrailJson>(path, REFRESH_MS)
  if (data === undefined) return <ErrorNotice failure={failure} />
  const action = data.holders.some(({ deletion }) => deletion === 'not-requested') && (
    <LocalOnly>
      <ConfirmButton button="Forget" of={name} title="Ask providers to delete it?" request={['POST', `${path}/forget`]}>
        They are asked to delete the dataset and the jobs that used it. Your own files stay.
      </ConfirmButton>
    </LocalOnly>
  )
  return (
    <Card title={name} about={DELETION_DISCLAIMER} action={action}>
      <ErrorNotice failure={failure} />
      {data.holders.length === 0 && <Empty>No recorded job has sent it to a provider.</Empty>}
      <div class="holders">
        <Table
          label={`Providers that had ${name}`}
          heads={['Provider', 'Relation', 'Claimed region', 'Job', 'From', 'Until', 'Receipts', 'Deletion']}
          rows={data.holders}
          keyOf={({ job, peer, fromAt }) => `${job}/${peer}/${fromAt}`}
          cells={(holder) => [
            <>
              <UntrustedText>{holder.name}</UntrustedText>
              {holder.role === 'spare' && ' (spare)'} <small class="muted">{shortPeer(holder.peer)}</small>
            </>,
            relationText(holder),
            <UntrustedText>{holder.region}</UntrustedText>,
            <a href={`#/jobs/${holder.job}`}>{holder.jobName || holder.job}</a>,
            dateTime(holder.fromAt),
            untilText(holder),
            holder.receipts.length,
            <UntrustedText>{deletionText(holder)}</UntrustedText>
          ]}
        />
      </div>
      <p>
        <a href={`v1/${path}`} download={`${name}-audit.json`}>
          Download with signed receipts and statements
        </a>
      </p>
      <p class="muted">{coverageText(data)}</p>
    </Card>
  )
}
