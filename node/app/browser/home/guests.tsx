/** The jobs that run, wait or have ended on this machine, and their requesters. */
import type { JSX } from 'preact'
import { units } from '../../format/gpus.ts'
import { LEASE_PHASES, requesterName, requestedResourcesText } from '../../format/hosted.ts'
import { count, duration } from '../../format/units.ts'
import { CPU_METER } from '../../../core/usage/view.ts'
import type { LeaseView, NodeStatus } from '../../../jobs/node.ts'
import type { QueuedView } from '../../../jobs/node-schema.ts'
import { Card, Empty, Table, UntrustedText } from '../parts/layout.tsx'
import { OwnerActions } from '../parts/owner-actions.tsx'
import { HostedHistory } from './history.tsx'

export function HostedJobs({ status }: { status: NodeStatus }): JSX.Element {
  const { queue = [] } = status.provider
  return (
    <>
      <RunningJobs status={status} />
      {queue.length > 0 && <Queue queue={queue} />}
      <HostedHistory self={status.peer} />
    </>
  )
}

function RunningJobs({ status }: { status: NodeStatus }): JSX.Element {
  const { leases } = status.provider
  return (
    <Card title="Hosted jobs">
      {leases.length === 0 ? (
        <Empty>No jobs are running on this machine.</Empty>
      ) : (
        <Table
          label="Hosted jobs"
          heads={['Job', 'Requester', 'Resources', 'Utilization', '']}
          rows={leases}
          keyOf={({ job }) => job}
          cells={(lease) => [
            <>
              <UntrustedText>{lease.name}</UntrustedText> <span class="muted">{LEASE_PHASES[lease.phase]}</span>
            </>,
            <UntrustedText>{requesterName(lease)}</UntrustedText>,
            units(lease.units),
            utilizationText(lease),
            <OwnerActions person={lease} job={lease} />
          ]}
        />
      )}
    </Card>
  )
}

/** The queued jobs, next to run first. Offers carry no job name, so only IDs are shown. */
function Queue({ queue }: { queue: readonly QueuedView[] }): JSX.Element {
  return (
    <Card title="Queue" about={`${count(queue.length, 'job')} waiting for this machine`}>
      <Table
        label="Waiting jobs"
        heads={['Requester', 'Needs', 'Waited', 'Job', '']}
        rows={queue}
        keyOf={({ job }) => job}
        cells={(entry) => [
          <UntrustedText>{requesterName(entry)}</UntrustedText>,
          <UntrustedText>{requestedResourcesText(entry)}</UntrustedText>,
          duration(Math.max(0, Date.now() - entry.sinceAt)),
          entry.job,
          <OwnerActions person={entry} job={{ job: entry.job, isQueued: true }} />
        ]}
      />
    </Card>
  )
}

/** The lease's mean GPU utilization, or its CPU utilization if it has no GPUs. */
function utilizationText({ usage = [] }: LeaseView): string {
  const gpus = usage.filter(({ unit }) => unit !== CPU_METER)
  const percentages = (gpus.length > 0 ? gpus : usage).flatMap(({ now }) => now.utilisationPct ?? [])
  return percentages.length === 0
    ? '–'
    : `${Math.round(percentages.reduce((sum, each) => sum + each, 0) / percentages.length)} %`
}
