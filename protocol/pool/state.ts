/** A pool's state. None of it is journaled: the cluster lists the slots, providers report, and requesters repeat demands. */
import type { JobId, PeerId } from '../messages/messages.ts'
import { type ClusterSlot, type ProviderReport, REPORT_EVERY_MS } from './types.ts'

/** A waiting job repeats its demand this often. */
export const DEMAND_EVERY_MS = 10_000
export const DEMAND_TTL_MS = 3 * DEMAND_EVERY_MS
const REPORT_TTL_MS = 4 * REPORT_EVERY_MS

/** One provider's pod or Slurm allocation. */
export interface Slot extends ClusterSlot {
  /** When it began starting, or when the pool discovered it. */
  sinceMono: number
  /** Whether it was already running when the pool discovered it, so it may have a job. */
  isAdopted?: boolean
  isStopped?: boolean
  provider?: Omit<ProviderReport, 'slot'> & {
    heardMono: number
    isDraining: boolean
    /** Whether it has started no lease since it was last idle. */
    isUnleased: boolean
  }
}

/** A waiting job's request for providers. */
export interface Demand {
  requester: PeerId
  job: JobId
  attempt: number
  /** The number of providers needed. A fraction if several such jobs fit on one provider. */
  providers: number
  /** When the demand was last received, on the monotonic clock. */
  heardMono: number
  /** Since when enough providers have been idle for it. */
  readyMono?: number | undefined
}

export interface Backoff {
  count: number
  untilMono: number
}

export interface PoolState {
  /** Whether the cluster has been listed. Nothing starts before that. */
  isListed: boolean
  /** Why the cluster cannot be listed. */
  unavailable?: string | undefined
  slots: readonly Slot[]
  /** The oldest first. */
  demands: readonly Demand[]
  /** Element n is the last time that more than n providers were needed. */
  neededMono: readonly number[]
  /** How long the last start took. */
  startMs: number
  failure?: (Backoff & { reason: string }) | undefined
  /** The backoffs of requesters whose last demand led to no lease. */
  unused: ReadonlyArray<Backoff & { requester: PeerId }>
}

export const INITIAL_POOL: PoolState = Object.freeze({
  isListed: false,
  slots: [],
  demands: [],
  neededMono: [],
  startMs: 60_000,
  unused: []
})

export type SlotUse = 'starting' | 'idle' | 'busy' | 'stopping'

/** A running provider that does not report may have a job, so it counts as busy. It exits by itself once it is idle. */
export function slotUseOf(slot: Slot, nowMono: number): SlotUse {
  const { phase, provider, isStopped, isAdopted, sinceMono } = slot
  if (isStopped === true || phase === 'stopping' || phase === 'failed') return 'stopping'
  if (provider === undefined) return isAdopted === true && nowMono - sinceMono > REPORT_TTL_MS ? 'busy' : 'starting'
  if (provider.phase === 'starting') return 'starting'
  if (provider.phase === 'drained') return 'stopping'
  if (provider.phase !== 'idle' || !hasRecentReport(slot, nowMono)) return 'busy'
  return provider.isDraining ? 'stopping' : 'idle'
}

export function hasRecentReport({ provider }: Slot, nowMono: number): boolean {
  return provider !== undefined && nowMono - provider.heardMono <= REPORT_TTL_MS
}

/** Whether no slot can hold this provider. One that has not reported since the pool's start could be anybody. */
export function isProviderGone({ isListed, unavailable, slots }: PoolState, peer: PeerId): boolean {
  const mayHold = ({ provider, phase, isSuspended }: Slot): boolean =>
    provider === undefined ? phase !== 'pending' || isSuspended === true : provider.peer === peer
  return isListed && unavailable === undefined && !slots.some(mayHold)
}

/** How many whole providers these demands take. */
export function providersFor(demands: ReadonlyArray<Pick<Demand, 'providers'>>): number {
  const sum = demands.reduce((total, { providers }) => total + providers, 0)
  // The epsilon absorbs floating-point error: nine ninths add up to slightly more than 1.
  return sum === 0 ? 0 : Math.ceil(sum - 1e-9)
}

const FIRST_BACKOFF_MS = 15_000

/** Failures during a backoff belong to the same incident, and do not extend it. */
export function nextBackoff(previous: Backoff | undefined, nowMono: number, capMs: number): Backoff {
  if (previous !== undefined && nowMono < previous.untilMono) return previous
  const count = previous?.count ?? 0
  return { count: count + 1, untilMono: nowMono + Math.min(capMs, FIRST_BACKOFF_MS << Math.min(count, 12)) }
}
