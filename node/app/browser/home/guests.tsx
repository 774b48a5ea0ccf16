/** The jobs that run on this machine or wait for it, and whose they are. */
import type { JSX } from 'preact'
import { units } from '../../format/gpus.ts'
import { LEASE_PHASES, requesterName, wantedText } from '../../format/hosted.ts'
import { count, duration, shortPeer } from '../../format/units.ts'
import { CPU_METER } from '../../../core/usage/view.ts'
import type { LeaseView, NodeStatus } from '../../../jobs/node.ts'
import type { QueuedView } from '../../../jobs/node-schema.ts'
import { Confirm } from '../parts/controls.tsx'
import { Card, Empty, Table, Theirs, ONLY_LOOKS } from '../parts/layout.tsx'

export function Guests({ status }: { status: NodeStatus }): JSX.Element {
  const { queue = [] } = status.provider
  return (
    <>
      <Hosted status={status} />
      {queue.length > 0 && <Queue queue={queue} />}
    </>
  )
}

function Hosted({ status }: { status: NodeStatus }): JSX.Element {
  const { leases } = status.provider
  return (
    <Card title="Hosted jobs">
      {leases.length === 0 ? (
        <Empty>No jobs are running on this machine.</Empty>
      ) : (
        <Table
          label="Hosted jobs"
          heads={['Job', 'Requester', 'Resources', 'Utilization', '']}
          rows={leases.map((lease) => [
            <>
              <Theirs>{lease.name}</Theirs> <span class="muted">{LEASE_PHASES[lease.phase]}</span>
            </>,
            lease.requester === status.peer ? (
              'you'
            ) : (
              <Theirs>{lease.friend ?? lease.knownAs ?? shortPeer(lease.requester)}</Theirs>
            ),
            units(lease.units),
            busyText(lease),
            <div class="actions">
              <Confirm
                button="Stop"
                of={lease.name}
                title="Stop this job?"
                confirm="Stop job"
                request={['POST', 'provider/end', { job: lease.job }]}
              >
                <Theirs>{lease.name}</Theirs> can save a checkpoint first. It resumes elsewhere only if its requester
                allows restarts.
              </Confirm>
              {lease.requester !== status.peer && !ONLY_LOOKS && <Ban lease={lease} />}
            </div>
          ])}
        />
      )}
    </Card>
  )
}

/** Next first. Offers do not name their jobs, so there are only IDs. */
function Queue({ queue }: { queue: readonly QueuedView[] }): JSX.Element {
  return (
    <Card title="Queue" about={`${count(queue.length, 'job')} waiting for this machine`}>
      <Table
        label="Waiting jobs"
        heads={['Requester', 'Needs', 'Waited', 'Job']}
        rows={queue.map((entry) => [
          <Theirs>{requesterName(entry)}</Theirs>,
          <Theirs>{wantedText(entry)}</Theirs>,
          duration(Math.max(0, Date.now() - entry.sinceAt)),
          entry.job
        ])}
      />
    </Card>
  )
}

/** Of its GPUs, or of its cores if it has none. */
function busyText({ usage = [] }: LeaseView): string {
  const gpus = usage.filter(({ unit }) => unit !== CPU_METER)
  const known = (gpus.length > 0 ? gpus : usage).flatMap(({ now }) => now.utilisationPct ?? [])
  return known.length === 0 ? '–' : `${Math.round(known.reduce((sum, each) => sum + each, 0) / known.length)} %`
}

function Ban({ lease: { requester, friend, knownAs, name } }: { lease: LeaseView }): JSX.Element {
  const request = ['POST', 'people/bans', { who: friend ?? requester, endJobs: true }] as const
  return (
    <Confirm button="Ban" of={`the owner of ${name}`} title="Ban this user?" request={request}>
      <Theirs>{friend ?? knownAs ?? shortPeer(requester)}</Theirs> can no longer run jobs here. Their running jobs will
      be stopped.
    </Confirm>
  )
}
