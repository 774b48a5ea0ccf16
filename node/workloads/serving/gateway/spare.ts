/**
 * Schedules batch requests on a service's spare capacity. They get slots on replicas as long as they barely delay
 * interactive requests, which preempt them. A preempted request is retried, so no result is lost.
 * In a replica's `load`, `lines` counts its batch requests, and `outstanding` its interactive ones.
 */
import type { BatchView } from '../setup.ts'
import { BatchRegistry } from '../shown-batches.ts'
import type { Backend, Limits } from './backend.ts'
import { Pace } from './pace.ts'

/** How often to check for free slots while batch requests wait and nothing else happens. */
const TICK_MS = 1000
/**
 * A replica is quiet once it has had no interactive request for the longest of `QUIET_MS`, `QUIET_DURATIONS` and
 * `QUIET_PAUSES`.
 */
const QUIET_MS = 2_000
/** In multiples of the mean duration of a batch request. */
const QUIET_DURATIONS = 5
/** In multiples of the usual pause between two interactive requests. */
const QUIET_PAUSES = 2
/** Longer pauses are capped at this value. */
const MAX_PAUSE_MS = 10_000
/** The smoothing weight of a pause that is shorter than the current estimate. A longer pause replaces the estimate. */
const PAUSE_WEIGHT = 0.1
/**
 * A batch request is starved, and runs even without spare capacity, once it has waited for the longer of `STARVED_MS`
 * and `STARVED_DURATIONS`.
 */
const STARVED_MS = 60_000
/** In multiples of the mean duration of a batch request. */
const STARVED_DURATIONS = 10
/** The weight of the latest batch request in the moving averages of durations. */
const DURATION_WEIGHT = 0.1
/** An extra replica for batches must have work for this multiple of its startup time. */
const MIN_WORK_TO_STARTUP_RATIO = 4

/** A batch request's slot on a replica. */
export interface BatchSlot {
  backend: Backend
  /** Aborts when an interactive request preempts the slot. */
  lost: AbortSignal
  /**
   * Releases the slot.
   * @param tokens the response's token count. Absent if there was no response
   */
  end: (tokens?: number) => void
}

interface BatchRequest {
  backend: Backend
  preemption: AbortController
  /** Whether it was starved, and so cannot be preempted. */
  isFirm: boolean
}

interface Waiter {
  ready: () => readonly Backend[]
  resolve: (place: BatchSlot | undefined) => void
}

/** Per-replica statistics. */
interface ReplicaStats {
  /** Its measured latency by concurrency. */
  pace: Pace
  /** When an interactive request last started or ended on it. */
  askedAt: number
  /** The usual pause between interactive requests. */
  pauseMs: number
}

export class Spare {
  readonly #limits: () => Limits
  readonly #now: () => number
  readonly #batches = new BatchRegistry()
  readonly #statsByReplica = new WeakMap<Backend, ReplicaStats>()
  /** The running batch requests, oldest first. */
  readonly #running = new Set<BatchRequest>()
  #waiting: Waiter[] = []
  #timer: NodeJS.Timeout | undefined
  /** Moving averages of a batch request's duration, and of that duration divided by the replica's concurrency. */
  #meanDurationMs = 0
  #amortizedDurationMs = 0
  /** When a batch request last finished, or the queue last became non-empty. */
  #lastProgressAt = 0
  #replicas = 0
  #isClosed = false

  /** @param now a monotonic clock, in ms */
  constructor(limits: () => Limits, now: () => number = () => performance.now()) {
    this.#limits = limits
    this.#now = now
  }

  /** The batches in progress. */
  get batches(): BatchView[] {
    return this.#batches.all
  }

  /** Registers a batch until the returned function is called. */
  join(batch: () => BatchView): () => void {
    return this.#batches.join(batch)
  }

  /**
   * How many replicas the batches need: at least one, and more if each would work much longer than it takes to start.
   * Running replicas are kept while batch requests wait, and one is added if interactive requests starve them.
   * @param startMs a replica's startup time
   */
  replicas(startMs: number): number {
    const remaining = this.batches.reduce(
      (sum, { total, done, waits }) => sum + (waits === undefined ? total - done : 0),
      0
    )
    const running = this.#waiting[0]?.ready().length ?? 0
    const justifiedReplicas = Math.floor(
      (remaining * this.#amortizedDurationMs) / (MIN_WORK_TO_STARTUP_RATIO * startMs)
    )
    const retainedReplicas = Math.min(running, this.#replicas)
    this.#replicas =
      remaining === 0 ? 0 : Math.max(1, justifiedReplicas, retainedReplicas, this.#isStarved ? running + 1 : 0)
    return this.#replicas
  }

  /**
   * Resolves with a slot for a batch request, or with undefined when the signal aborts or the service stops.
   * @param ready returns the replicas that have the request's model
   */
  async place(ready: () => readonly Backend[], signal: AbortSignal): Promise<BatchSlot | undefined> {
    if (signal.aborted || this.#isClosed) return undefined
    const { promise, resolve } = Promise.withResolvers<BatchSlot | undefined>()
    const waiter = { ready, resolve }
    const leave = (): void => {
      this.#waiting = this.#waiting.filter((other) => other !== waiter)
      resolve(undefined)
    }
    signal.addEventListener('abort', leave, { once: true })
    if (this.#waiting.length === 0) this.#lastProgressAt = this.#now()
    this.#waiting.push(waiter)
    this.next()
    try {
      return await promise
    } finally {
      signal.removeEventListener('abort', leave)
    }
  }

  /** Stops granting slots. */
  close(): void {
    this.#isClosed = true
    for (const { resolve } of this.#waiting.splice(0)) resolve(undefined)
    clearInterval(this.#timer)
  }

  /** Assigns free slots to waiting batch requests. Call it whenever a slot may have become free. */
  next(): void {
    if (this.#waiting.length > 0) this.#waiting = this.#waiting.filter((waiter) => !this.#tryAssign(waiter))
    if (this.#waiting.length === 0) {
      clearInterval(this.#timer)
      this.#timer = undefined
    } else this.#timer ??= setInterval(() => this.next(), TICK_MS).unref()
  }

  /** Called when an interactive request starts on this replica. Preempts the newest batch requests as needed. */
  came(backend: Backend): void {
    const stats = this.#statsOf(backend)
    const pauseMs = Number.isFinite(stats.askedAt) ? Math.min(MAX_PAUSE_MS, this.#now() - stats.askedAt) : 0
    stats.pauseMs = Math.max(pauseMs, stats.pauseMs + PAUSE_WEIGHT * (pauseMs - stats.pauseMs))
    stats.askedAt = this.#now()
    if (backend.load.lines === 0) return
    const preemptible = [...this.#running].filter((request) => request.backend === backend && !request.isFirm).reverse()
    for (const request of preemptible.slice(0, Math.max(0, -this.#freeSlots(backend)))) {
      this.#releaseSlot(request)
      request.preemption.abort()
    }
  }

  /** Called when an interactive request ends. */
  went(backend: Backend): void {
    this.#statsOf(backend).askedAt = this.#now()
    this.next()
  }

  #tryAssign({ ready, resolve }: Waiter): boolean {
    const backends = ready().toSorted((a, b) => a.load.inFlightCount - b.load.inFlightCount)
    const free = backends.find((backend) => this.#freeSlots(backend) > 0)
    const isFirm = free === undefined && this.#isStarved
    const backend = free ?? (isFirm ? backends[0] : undefined)
    if (backend === undefined) return false
    resolve(this.#occupySlot({ backend, isFirm, preemption: new AbortController() }))
    return true
  }

  #occupySlot(request: BatchRequest): BatchSlot {
    const { load } = request.backend
    this.#running.add(request)
    load.lines += 1
    const beganAt = this.#now()
    const initialConcurrency = load.inFlightCount
    const end = (tokens?: number): void => {
      const concurrency = (initialConcurrency + load.inFlightCount) / 2
      if (!this.#releaseSlot(request)) return
      if (tokens !== undefined) this.#recordCompletion(request.backend, this.#now() - beganAt, concurrency, tokens)
      this.next()
    }
    return { backend: request.backend, lost: request.preemption.signal, end }
  }

  /** @returns false if the request no longer held a slot */
  #releaseSlot(request: BatchRequest): boolean {
    if (!this.#running.delete(request)) return false
    request.backend.load.lines -= 1
    return true
  }

  #recordCompletion(backend: Backend, tookMs: number, concurrency: number, tokens: number): void {
    this.#statsOf(backend).pace.record(concurrency, tookMs, tokens)
    const movingAverage = (mean: number, sample: number): number =>
      mean === 0 ? sample : mean + DURATION_WEIGHT * (sample - mean)
    this.#meanDurationMs = movingAverage(this.#meanDurationMs, tookMs)
    this.#amortizedDurationMs = movingAverage(this.#amortizedDurationMs, tookMs / concurrency)
    this.#lastProgressAt = this.#now()
  }

  /** How many more batch requests a replica can take. Negative if it has too many. */
  #freeSlots(backend: Backend): number {
    const { outstanding: interactiveCount, inFlightCount: totalInFlight } = backend.load
    const { maxRequests, parallelRequests } = this.#limits()
    const { pace, askedAt, pauseMs } = this.#statsOf(backend)
    const quietMs = Math.max(QUIET_MS, QUIET_DURATIONS * this.#meanDurationMs, QUIET_PAUSES * pauseMs)
    const isQuiet = interactiveCount === 0 && this.#now() - askedAt > quietMs
    return (
      Math.min(
        maxRequests,
        parallelRequests,
        isQuiet ? pace.bestConcurrency : pace.concurrencyAlongside(interactiveCount)
      ) - totalInFlight
    )
  }

  get #isStarved(): boolean {
    const waitedMs = this.#now() - this.#lastProgressAt
    return (
      this.#waiting.length > 0 &&
      waitedMs > Math.max(STARVED_MS, STARVED_DURATIONS * this.#meanDurationMs) &&
      this.#running.size === 0
    )
  }

  #statsOf(backend: Backend): ReplicaStats {
    const stats = this.#statsByReplica.get(backend)
    if (stats !== undefined) return stats
    const fresh = { pace: new Pace(), askedAt: Number.NEGATIVE_INFINITY, pauseMs: 0 }
    this.#statsByReplica.set(backend, fresh)
    return fresh
  }
}
