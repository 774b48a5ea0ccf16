/** The inputs, actions and view of a pool's state machine (README, section 5.4). */
import type { JobId, PeerId } from '../messages/messages.ts'

export interface PoolPolicy {
  /** The maximum number of providers at a time. Each occupies one of the slots 0 to `max` - 1. */
  max: number
  /** How long an idle provider is kept. */
  idleMs: number
  /** The timeout from requesting a provider from the cluster until it accepts jobs. */
  startTimeoutMs: number
  /** How long a new provider can run jobs before it exits. Default: it has no time limit. */
  maxTimeMs?: number
}

/** A pod or allocation, as the cluster reports it. Empty slots are not listed. */
export interface ClusterSlot {
  slot: number
  /**
   * - `pending`: requested, and may still start.
   * - `failed`: cannot start, or has crashed. It is listed until it is stopped.
   * - `stopping`: being deleted, evicted or canceled.
   */
  phase: 'pending' | 'running' | 'failed' | 'stopping'
  /** Why it is pending or has failed, as reported by the cluster. */
  reason?: string
  /** It is `pending`, but its provider still exists and may continue. */
  isSuspended?: true
}

/** What a pool's provider reports about itself, on each change and at least every `REPORT_EVERY_MS`. */
export interface ProviderReport {
  slot: number
  peer: PeerId
  /**
   * - `starting`: accepts no jobs yet, for the `reason`.
   * - `busy`: has a hold (a short reservation), a lease, or files that exist nowhere else.
   * - `draining`: busy, and accepts no more jobs.
   * - `drained`: accepts no more jobs, and can be stopped without loss.
   */
  phase: 'starting' | 'idle' | 'busy' | 'draining' | 'drained'
  reason?: string
  /** The leases that started since the last report that reached the pool. */
  leases: Array<{ job: JobId; attempt: number; requester: PeerId }>
}

export const REPORT_EVERY_MS = 5000

/** `listed` or `unavailable` must arrive every few seconds, because the state machine has no timers. */
export type PoolInput =
  /** A cluster listing. It must have started after all earlier actions finished. */
  | { type: 'listed'; slots: ClusterSlot[] }
  /** The cluster cannot be listed. */
  | { type: 'unavailable'; reason: string }
  | { type: 'startFailed'; slot: number; reason: string }
  | { type: 'reported'; report: ProviderReport }

/** All are idempotent. `start` and `stop` go to the cluster. `drain` goes to the provider, which then reports `drained`. */
export type PoolAction = { type: 'start' | 'stop'; slot: number } | { type: 'drain'; slot: number; peer: PeerId }

export interface PoolView {
  max: number
  starting: number
  idle: number
  busy: number
  stopping: number
  /** The providers that have reported. */
  providers: PeerId[]
  /** Why providers are still starting, such as a pod that is not scheduled. */
  pending?: string
  /** Why the last start failed, or why none is possible now. */
  problem?: string
  /** While the pool backs off: the time until it starts providers again. */
  retryInMs?: number
}

/** The note in a pool's advert that holds its `max`. The advert's units are those of one provider. */
export const POOL_NOTE = 'pool'
/** The note in the advert of a pool's provider that holds the pool's peer ID. */
export const POOL_OF_NOTE = 'poolOf'
