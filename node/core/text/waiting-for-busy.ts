/** Explains why a job is waiting: all matching providers are busy or closed, or a pool has yet to start them. */
import { formatDuration, MINUTE_MS, roughly } from './duration.ts'
import type { AwaitedPool, JobQueue } from '../../../protocol/requester/state.ts'
import { momentText } from './moment.ts'

export interface WaitingForBusy {
  /** The number of matching providers that are busy or closed. */
  busy: number
  closed?: { paused: number; outsideHours: number; opensAt?: number | undefined } | undefined
  /** The versions and names of the machines that need an update. They count as busy. */
  outdated?: string[] | undefined
  /** The number of busy providers that have queued the job, and will notify this node once they are free. */
  calls: number
  pools?: AwaitedPool[] | undefined
  queue?:
    | (Pick<JobQueue, 'peer' | 'resource' | 'jobs'> &
        Partial<Record<'place' | 'backfillMs' | 'gpuLimit', number | undefined>>)
    | undefined
}

export function isPoolStarting(waiting: WaitingForBusy | undefined): boolean {
  return waiting?.pools?.some(({ starting }) => starting > 0) === true
}

/** `a pool is starting 2 providers`, with the causes of delays. Empty if the job waits for no pool. */
export function poolWaitText(waiting: WaitingForBusy | undefined, { withTime = false } = {}): string {
  const pools = waiting?.pools ?? []
  const active = pools.filter(({ starting }) => starting > 0)
  const causes = new Set(pools.flatMap(({ pending, problem }) => problem ?? pending ?? []))
  const cause = causes.size === 0 ? '' : `: ${[...causes].join('; ')}`
  if (active.length === 0) return cause && `a pool cannot start providers${cause}`
  const total = active.reduce((sum, { starting }) => sum + starting, 0)
  const expectedMs = Math.max(...active.map((pool) => pool.expectedMs))
  const subject = active.length === 1 ? 'a pool is' : `${active.length} pools are`
  const time = withTime && expectedMs > 0 ? ` (a start takes about ${roughly(expectedMs)})` : ''
  return `${subject} starting ${total} ${total === 1 ? 'provider' : 'providers'}${time}${cause && `, pending${cause}`}`
}

/** `all 7 providers are busy; the job is queued and starts when one is free` */
export function busyText(waiting: WaitingForBusy): string {
  const { busy, outdated = [] } = waiting
  if (outdated.length === 0) return providersText(waiting)
  const update = updateWaitText(outdated.join(', '))
  return busy > outdated.length ? `${providersText({ ...waiting, busy: busy - outdated.length })}; ${update}` : update
}

/** @param machines such as `0.8.0 on tower` */
export function updateWaitText(machines: string): string {
  return `held up by an outdated Swarm, which needs \`swarm update\`: ${machines}`
}

function providersText(waiting: WaitingForBusy): string {
  const pools = poolWaitText(waiting, { withTime: true })
  if (isPoolStarting(waiting)) return pools
  // `busy` includes the pools, so subtract them.
  const others = { ...waiting, busy: waiting.busy - (waiting.pools?.length ?? 0) }
  if (others.busy <= 0) return pools || 'waiting for a provider of a pool'
  return pools === '' ? queueText(others) : `${queueText(others)}; ${pools}`
}

/**
 * The flag with which a job ends before a reservation begins, or empty if the gap is too short. The gap shrinks, so
 * this leaves time to type the command.
 */
export function maxTimeFlag(backfillMs = 0): string {
  if (backfillMs < 2 * MINUTE_MS) return backfillMs < 20_000 ? '' : `--max-time ${Math.floor(backfillMs / 2000)}s`
  const minutes = Math.floor(backfillMs / MINUTE_MS) - 1
  const rounded = minutes > 60 ? minutes - (minutes % 10) : minutes
  return `--max-time ${formatDuration(rounded * MINUTE_MS)}`
}

/** `the only provider that fits is paused; it opens at 18:00`. Empty if no provider is closed. */
export function closedWaitText(waiting: WaitingForBusy | undefined): string {
  if (waiting?.closed === undefined) return ''
  const { paused, outsideHours, opensAt } = waiting.closed
  const opening = opensAt === undefined ? '' : ` opens at ${momentText(opensAt, Date.now())}`
  if (waiting.busy === 1)
    return `the only provider that fits is ${paused > 0 ? 'paused' : 'limited by its hours'}${opening && `; it${opening}`}`
  const counts = { busy: waiting.busy - paused - outsideHours, paused, 'limited by hours': outsideHours }
  const states = Object.entries(counts).flatMap(([state, count]) => (count > 0 ? `${count} ${state}` : []))
  return `${waiting.busy} providers fit: ${states.join(', ')}${opening && `; one${opening}`}`
}

/** Why a job waits although GPUs may be idle. */
export function limitWaitText(gpuLimit: number): string {
  return `waits for your limit of ${gpuLimit} ${gpuLimit === 1 ? 'GPU' : 'GPUs'} at a time; it starts when your other jobs hold fewer`
}

function queueText(waiting: WaitingForBusy): string {
  const { busy, calls, queue } = waiting
  if (queue?.gpuLimit !== undefined) return `queued: ${limitWaitText(queue.gpuLimit)}`
  const closedClause = closedWaitText(waiting)
  const [busyClause, freeSubject] =
    busy === 1 ? ['the only provider that fits is busy', 'it is'] : [`all ${busy} providers are busy`, 'one is']
  const flag = maxTimeFlag(queue?.backfillMs)
  if (queue !== undefined && flag !== '')
    return `queued: ${queuePositionText(queue)}; ${flag} would start now, before a reservation`
  // Put the queue position first, because a narrow terminal truncates the line.
  if (queue !== undefined)
    return `queued: ${queuePositionText(queue)}${busy === 1 ? '' : ' at one provider'}; ${closedClause || busyClause}`
  if (closedClause !== '') return `queued: ${closedClause}`
  return `${busyClause}; ${calls > 0 ? 'the job is queued and starts' : 'this node keeps retrying and starts the job'} when ${freeSubject} free`
}

function queuePositionText({ resource, jobs, place }: NonNullable<WaitingForBusy['queue']>): string {
  const resourceName = resource === 'gpu' ? 'GPUs' : 'the CPU'
  if (jobs === 1) return `the only job waiting for ${resourceName}`
  return `${place === undefined ? 'one' : `number ${place}`} of ${jobs} jobs waiting for ${resourceName}`
}
