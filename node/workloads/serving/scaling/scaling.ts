/**
 * How many replicas the requests of a service need. This file decides and does nothing else: `Scaler` has the clock and counts
 * the requests. `npm run bench:serve` compares the rules with others.
 */
import type { ReplicaRange } from '../../base/replicas/plan.ts'

/** Requests at one time for a replica, unless the user says how many. Most engines answer so many without getting much slower. */
export const DEFAULT_TARGET_REQUESTS = 10
/** For so long a replica is kept that is too many, unless the user says how long. */
export const DEFAULT_IDLE_MS = 600_000
/**
 * The middle one of so many seconds counts. Otherwise fifty short requests at once would start five replicas, which come too late
 * and then idle.
 */
export const SECONDS = 3

/** If replicas take longer than this to start, there is one more than needed. Otherwise that costs more than it saves. */
const SPARE_FROM_MS = 60_000
/** There is none more as long as the requests fill less than this part of one replica. */
const SPARE_SHARE = 0.8

/** What the last decision leaves for the next one. */
export interface Scale {
  /** When each replica was last needed: the first by any requests, and the last only by the most. */
  neededAt: readonly number[]
}

/** What decides about the number of replicas. */
export interface Demand {
  /** How many there were at one time, on average in each of the last `SECONDS`. */
  requests: readonly number[]
  /** Requests that wait because no replica is ready. */
  held: number
  /** How many replicas batches are worth. They may use those of people too. */
  forBatches: number
  range: ReplicaRange
  /** The most replicas that the budget allows. */
  affordable: number
  /** Another replica starts if each has more requests than this. */
  targetRequests: number
  /** How long a replica takes until it answers. */
  startMs: number
  /** For so long a replica is kept that is too many. */
  idleMs: number
}

/** How many replicas are wanted, and why, for people. */
export interface Decision extends Scale {
  wanted: number
  reason: string
}

/** @param atMs now, on the clock of `neededAt` */
export function decideReplicas(last: Scale, demand: Demand, atMs: number): Decision {
  const { range, affordable, targetRequests, startMs, idleMs, forBatches } = demand
  const middle = demand.requests.toSorted((a, b) => a - b)[Math.floor(demand.requests.length / 2)] ?? 0
  const requests = Math.max(demand.held, middle)
  // The first replica is needed by any request, also if it takes less than a second.
  const hasAny = (demand.requests.at(-1) ?? 0) > 0
  const busy = Math.max(Math.ceil(requests / targetRequests), Number(hasAny))
  const hasSpare = startMs > SPARE_FROM_MS && requests > SPARE_SHARE * targetRequests
  const most = Math.min(range.max, affordable)
  const needed = Math.min(most, Math.max(range.min, busy + Number(hasSpare)))
  const idle = last.neededAt.slice(needed, most).filter((neededAt) => atMs - neededAt < idleMs)
  const neededAt = [...Array.from({ length: needed }, () => atMs), ...idle]
  const reasons = [busy === 0 ? 'no requests' : `${countText(requests)} in flight`]
  const [nextEnd] = idle.slice(-1)
  if (Math.max(busy, range.min) > most)
    reasons.push(most < range.max ? `the budget allows ${most}` : `${most} is the maximum`)
  else if (nextEnd !== undefined)
    reasons.push(`${needed} would be enough; the next replica stops in ${timeText(nextEnd + idleMs - atMs)}`)
  else if (needed > Math.max(range.min, busy)) reasons.push('one replica is started ahead of demand')
  const wanted = Math.max(neededAt.length, Math.min(most, forBatches))
  // Those for batches end with them, and not after the idle time.
  if (wanted > neededAt.length) reasons.push(`a batch has work for ${forBatches}`)
  return { wanted, neededAt, reason: reasons.join('; ') }
}

function countText(requests: number): string {
  if (requests === 0) return 'less than one request'
  const shown = requests < 10 ? Math.ceil(requests * 10) / 10 : Math.round(requests)
  return `${shown} ${shown === 1 ? 'request' : 'requests'}`
}

function timeText(ms: number): string {
  return ms < 90_000 ? `${Math.ceil(ms / 1000)} s` : `${Math.ceil(ms / 60_000)} min`
}
