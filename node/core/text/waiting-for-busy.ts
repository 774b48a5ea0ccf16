/** Says why a job waits, for people: everybody who could run it is busy, or has yet to be started by a pool. */
import { roughly } from './duration.ts'
import type { AwaitedPool, JobQueue } from '../../../protocol/requester/state.ts'

export interface WaitingForBusy {
  /** Providers that fit and are busy, and how many of them call this node once they are free. */
  busy: number
  calls: number
  pools?: AwaitedPool[] | undefined
  queue?: (Omit<JobQueue, 'place'> & { place?: number | undefined }) | undefined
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
  const who = active.length === 1 ? 'a pool is' : `${active.length} pools are`
  const time = withTime && expectedMs > 0 ? ` (a start takes about ${roughly(expectedMs)})` : ''
  return `${who} starting ${total} ${total === 1 ? 'provider' : 'providers'}${time}${cause && `, pending${cause}`}`
}

/** `all 7 providers are busy; the job is queued and starts when one is free` */
export function busyText(waiting: WaitingForBusy): string {
  const pools = poolWaitText(waiting, { withTime: true })
  if (isPoolStarting(waiting)) return pools
  // The pools count as busy too.
  const others = { ...waiting, busy: waiting.busy - (waiting.pools?.length ?? 0) }
  if (others.busy <= 0) return pools || 'waiting for a provider of a pool'
  return pools === '' ? queueText(others) : `${queueText(others)}; ${pools}`
}

function queueText({ busy, calls, queue }: WaitingForBusy): string {
  const [who, it] =
    busy === 1 ? ['the only provider that fits is busy', 'it is'] : [`all ${busy} providers are busy`, 'one is']
  // The place comes first, because a narrow terminal cuts the line.
  if (queue !== undefined) return `queued: ${placeText(queue)}${busy === 1 ? '' : ' at one provider'}; ${who}`
  return `${who}; ${calls > 0 ? 'the job is queued and starts' : 'this node keeps retrying and starts the job'} when ${it} free`
}

function placeText({ resource, jobs, place }: NonNullable<WaitingForBusy['queue']>): string {
  const what = resource === 'gpu' ? 'GPUs' : 'the CPU'
  if (jobs === 1) return `the only job waiting for ${what}`
  return `${place === undefined ? 'one' : `number ${place}`} of ${jobs} jobs waiting for ${what}`
}
