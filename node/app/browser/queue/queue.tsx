/** Who has the GPUs, and whose turn comes when. */
import type { JSX } from 'preact'
import type { NetworkQueue, QueueJob } from '../../../jobs/machine-schema.ts'
import { machineName, peerText } from '../../format/machines.ts'
import { giveUpWarnings } from '../../format/give-up.ts'
import {
  backfillHints,
  gapLines,
  relativeTime,
  totalText,
  userText,
  userTotals,
  YIELDING_NOTE
} from '../../format/queue.ts'
import { capitalised } from '../../format/text.ts'
import { count, duration } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { GiveUpNotices } from '../parts/give-up.tsx'
import { Card, Empty, ErrorNotice, Table, UntrustedText } from '../parts/layout.tsx'
import { QueueTimeline } from './timeline.tsx'
import { OwnerActions, StopJob } from '../parts/owner-actions.tsx'

const POLL_INTERVAL_MS = 5000

export function Queue(): JSX.Element {
  const { data: queue, failure } = useLive<NetworkQueue>('queue', POLL_INTERVAL_MS)
  return (
    <>
      <section class="hero">
        <div>
          <h1>Queue</h1>
          <p>{queue === undefined ? 'Asking the machines…' : summaryOf(queue)}</p>
        </div>
      </section>
      <ErrorNotice failure={failure} />
      {queue !== undefined && (
        <>
          <GiveUpNotices warnings={giveUpWarnings(queue)} />
          {[...backfillHints(queue), ...gapLines(queue)].map((line) => (
            <p class="notice note">{capitalised(line)}.</p>
          ))}
          {queue.machines.some(({ gpus }) => gpus > 0) && <QueueTimeline queue={queue} />}
          {queue.jobs.length > 0 && <Totals queue={queue} />}
          <JobTable queue={queue} state="waiting" />
          <JobTable queue={queue} state="running" />
        </>
      )}
    </>
  )
}

function summaryOf({ at, jobs, machines }: NetworkQueue): string {
  if (machines.every(({ unknown }) => unknown !== undefined))
    return "No machine of yours, your friends' or your private network's reports its queue. Your own jobs are under Jobs."
  const waiting = jobs.filter(({ state }) => state === 'waiting')
  const startAt = waiting.find(({ own }) => own !== undefined)?.startAt
  const turn = startAt === undefined ? '' : ` Your next job is expected to start ${relativeTime(startAt, at)}.`
  return `${count(jobs.length - waiting.length, 'job')} running, ${waiting.length} waiting.${turn}`
}

function Totals({ queue }: { queue: NetworkQueue }): JSX.Element {
  return (
    <Card title="Totals">
      <Table
        label="Totals by user"
        heads={['User', 'Running', 'Waiting']}
        rows={userTotals(queue)}
        keyOf={({ user }) => user}
        cells={({ user, running, waiting }) => [
          <UntrustedText>{user}</UntrustedText>,
          totalText(running) || '–',
          totalText(waiting) || '–'
        ]}
      />
    </Card>
  )
}

function JobTable({ queue, state }: { queue: NetworkQueue; state: QueueJob['state'] }): JSX.Element {
  const jobs = queue.jobs.filter((job) => job.state === state)
  const isWaiting = state === 'waiting'
  const names = new Map(queue.machines.map((machine) => [machine.peer, machineName(machine)]))
  const timeText = (at?: number): string => (at === undefined ? 'unknown' : relativeTime(at, queue.at))
  return (
    <Card title={capitalised(state)}>
      <Table
        label={`${capitalised(state)} jobs`}
        heads={['User', 'GPUs', 'Machines', 'Time limit', isWaiting ? 'Estimated start' : 'Ends at the latest', '']}
        rows={jobs}
        keyOf={({ id }) => id}
        cells={(job) => [
          <>
            <UntrustedText>{userText(job)}</UntrustedText>{' '}
            {job.own && <a href={`#/jobs/${job.own.job}`}>{peerText(job.own.name) || job.own.job}</a>}
            {!job.own && job.hosted && <code>{peerText(job.hosted.job)}</code>}
          </>,
          job.gpus || 'CPU',
          <>
            <UntrustedText>{job.machines.map(({ peer }) => names.get(peer)).join(', ') || '–'}</UntrustedText>{' '}
            {job.isReserved && <span class="state warn">reserved</span>}
            {job.isYielding && <span class="state">yielding</span>}
          </>,
          duration(job.maxTimeMs),
          timeText(isWaiting ? job.startAt : job.untilAt),
          <Actions job={job} />
        ]}
      />
      {jobs.some(({ isYielding }) => isYielding) && <p class="muted">{capitalised(YIELDING_NOTE)}.</p>}
      {jobs.length === 0 && <Empty>No machine reports a {state} job.</Empty>}
    </Card>
  )
}

/** The user can act on her own jobs, and on those that run or wait on this machine. */
function Actions({ job: { own, hosted, state } }: { job: QueueJob }): JSX.Element | null {
  if (own !== undefined)
    return (
      <div class="actions">
        <StopJob job={own.job} name={peerText(own.name) || own.job} />
      </div>
    )
  if (hosted === undefined) return null
  const { job, requester, user, isVerified } = hosted
  const person = isVerified ? { requester, friend: user } : { requester, knownAs: user }
  return <OwnerActions person={person} job={{ job, isQueued: state === 'waiting' }} />
}
