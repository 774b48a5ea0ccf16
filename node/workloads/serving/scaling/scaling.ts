/**
 * The autoscaling policy, as a pure function. `Scaler` supplies the clock and the request counts. `npm run bench:serve`
 * compares this policy with alternatives.
 */
import type { ReplicaRange } from '../../base/replicas/plan.ts'

/** The default target concurrency per replica. Most engines handle this many requests without slowing down much. */
export const DEFAULT_TARGET_REQUESTS = 10
/** The default idle time before a surplus replica is stopped. */
export const DEFAULT_IDLE_MS = 600_000
/**
 * Load is the median over this many seconds. Otherwise a burst of fifty short requests would start five replicas, which
 * would arrive too late and sit idle.
 */
export const LOAD_WINDOW_S = 3

/**
 * If replicas take longer than this to start, one spare replica is kept. With faster starts, a spare costs more than it
 * saves.
 */
const SPARE_FROM_MS = 60_000
/** No spare is kept while the load is below this fraction of one replica's target. */
const SPARE_SHARE = 0.8

/** The state carried from one decision to the next. */
export interface Scale {
  /** Element i is the last time that at least i + 1 replicas were needed. */
  neededAt: readonly number[]
}

/** The inputs of a scaling decision. */
export interface Demand {
  /** The mean concurrency in each second of the sampling window. */
  requests: readonly number[]
  /** Requests that wait because no replica is ready. */
  held: number
  /** How many replicas the batches need. They can share replicas with interactive requests. */
  forBatches: number
  /** Whether `--warm` asks for a replica. */
  isWarm?: boolean
  range: ReplicaRange
  /** The most replicas that the budget allows. */
  affordable: number
  /** Another replica starts if each has more requests than this. */
  targetRequests: number
  /** A replica's startup time. */
  startMs: number
  /** The idle time before a surplus replica is stopped. */
  idleMs: number
}

/** The target replica count, with a human-readable reason. */
export interface Decision extends Scale {
  wanted: number
  reason: string
}

/** @param atMs now, on the clock of `neededAt` */
export function decideReplicas(last: Scale, demand: Demand, atMs: number): Decision {
  const { range, affordable, targetRequests, startMs, idleMs, forBatches } = demand
  const median = demand.requests.toSorted((a, b) => a - b)[Math.floor(demand.requests.length / 2)] ?? 0
  const requests = Math.max(demand.held, median)
  // Any request needs one replica, even if it lasts less than a second.
  const hasRequests = (demand.requests.at(-1) ?? 0) > 0
  const busyReplicas = Math.max(Math.ceil(requests / targetRequests), Number(hasRequests))
  const hasSpare = startMs > SPARE_FROM_MS && requests > SPARE_SHARE * targetRequests
  const maxReplicas = Math.min(range.max, affordable)
  const needed = Math.min(maxReplicas, Math.max(range.min, busyReplicas + Number(hasSpare)))
  const idle = last.neededAt.slice(needed, maxReplicas).filter((neededAt) => atMs - neededAt < idleMs)
  const neededAt = [...Array.from({ length: needed }, () => atMs), ...idle]
  const reasons = [busyReplicas === 0 ? 'no requests' : `${countText(requests)} in flight`]
  const [oldestNeededAt] = idle.slice(-1)
  if (Math.max(busyReplicas, range.min) > maxReplicas)
    reasons.push(maxReplicas < range.max ? `the budget allows ${maxReplicas}` : `${maxReplicas} is the maximum`)
  else if (oldestNeededAt !== undefined)
    reasons.push(`${needed} would be enough; the next replica stops in ${timeText(oldestNeededAt + idleMs - atMs)}`)
  else if (needed > Math.max(range.min, busyReplicas)) reasons.push('one replica is started ahead of demand')
  const wanted = Math.max(neededAt.length, Math.min(maxReplicas, forBatches))
  // Replicas for batches stop when the batches end, without an idle timeout.
  if (wanted > neededAt.length) reasons.push(`a batch has work for ${forBatches}`)
  // So does a warm replica when its hours end.
  const isKeptWarm = demand.isWarm === true && wanted === 0 && maxReplicas > 0
  if (isKeptWarm) reasons.push('one replica is kept warm')
  return { wanted: isKeptWarm ? 1 : wanted, neededAt, reason: reasons.join('; ') }
}

function countText(requests: number): string {
  if (requests === 0) return 'less than one request'
  const shown = requests < 10 ? Math.ceil(requests * 10) / 10 : Math.round(requests)
  return `${shown} ${shown === 1 ? 'request' : 'requests'}`
}

function timeText(ms: number): string {
  return ms < 90_000 ? `${Math.ceil(ms / 1000)} s` : `${Math.ceil(ms / 60_000)} min`
}
