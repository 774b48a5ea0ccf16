/** The jobs running or queued on this machine, and their requesters. */
import type { JSX } from 'preact'
import { isMemberEntry } from '../../../core/text/only.ts'
import { units } from '../../format/gpus.ts'
import { LEASE_PHASES, requesterName, requestedResourcesText } from '../../format/hosted.ts'
import { count, duration, shortPeer } from '../../format/units.ts'
import { CPU_METER } from '../../../core/usage/view.ts'
import type { LeaseView, NodeStatus } from '../../../jobs/node.ts'
import type { QueuedView } from '../../../jobs/node-schema.ts'
import { ConfirmButton } from '../parts/controls.tsx'
import { Card, Empty, Table, UntrustedText, IS_REMOTE_VIEWER } from '../parts/layout.tsx'

export function HostedJobs({ status }: { status: NodeStatus }): JSX.Element {
  const { queue = [] } = status.provider
  return (
    <>
      <RunningJobs status={status} />
      {queue.length > 0 && <Queue queue={queue} />}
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
            lease.requester === status.peer ? (
              'you'
            ) : (
              <UntrustedText>{lease.friend ?? lease.knownAs ?? shortPeer(lease.requester)}</UntrustedText>
            ),
            units(lease.units),
            utilizationText(lease),
            <div class="actions">
              <ConfirmButton
                button="Stop"
                of={lease.name}
                title="Stop this job?"
                confirm="Stop job"
                request={['POST', 'provider/end', { job: lease.job }]}
              >
                <UntrustedText>{lease.name}</UntrustedText> can save a checkpoint first. It resumes elsewhere only if
                its requester allows restarts.
              </ConfirmButton>
              {lease.requester !== status.peer && !IS_REMOTE_VIEWER && <BanButton lease={lease} />}
            </div>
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
        heads={['Requester', 'Needs', 'Waited', 'Job']}
        rows={queue}
        keyOf={({ job }) => job}
        cells={(entry) => [
          <UntrustedText>{requesterName(entry)}</UntrustedText>,
          <UntrustedText>{requestedResourcesText(entry)}</UntrustedText>,
          duration(Math.max(0, Date.now() - entry.sinceAt)),
          entry.job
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

function BanButton({ lease: { requester, friend, knownAs, name } }: { lease: LeaseView }): JSX.Element {
  const member = knownAs !== undefined && isMemberEntry(knownAs) ? knownAs : undefined
  const request = ['POST', 'people/bans', { who: friend ?? member ?? requester, endJobs: true }] as const
  return (
    <ConfirmButton button="Ban" of={`the owner of ${name}`} title="Ban this user?" request={request}>
      <UntrustedText>{friend ?? knownAs ?? shortPeer(requester)}</UntrustedText> can no longer run jobs here. Their
      running jobs will be stopped.
    </ConfirmButton>
  )
}
