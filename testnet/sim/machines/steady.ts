/**
 * A fast path for the heartbeats of a job in steady state. They are most of a long job's events, and each one only
 * updates a peer's last-heard time. So they bypass the state machine: a node buffers them here, and flushes them into
 * the state before its next other input. Any heartbeat that could have other effects goes through the state machine.
 *
 * The tests run scenarios with and without the fast path, and expect identical traces.
 */
import { LEAD_HEARD_MS, LOST_MS, STALLED_MS } from '../../../protocol/limits.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { Heartbeat, JobId, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { QueueView } from '../../../protocol/provider/waiting.ts'
import { SteadyJob, SteadyLease } from './steady-parts.ts'

/** A heartbeat that is due to be sent. */
export interface Beat {
  to: readonly PeerId[]
  body: Heartbeat
  /** The copy for the requester, sent after the others. Undefined if this heartbeat skips the requester. */
  requester: { to: PeerId; body: Heartbeat } | undefined
}

/** The number of cached jobs at which a node starts evicting. */
const MAX_CACHED_JOBS = 64
/** Once a worker has been added, the state machine sends a SyncStatus with one heartbeat in this many. */
const SYNC_EVERY_BEATS = 5

/** One node's heartbeat updates that have not been flushed to its state machine yet. */
export class HeartbeatFastPath {
  #options: QueueView['options']
  #leases = new Map<JobId, SteadyLease>()
  #jobs = new Map<JobId, SteadyJob>()
  /** The leases and jobs with unflushed updates. Their `isNoted` field is the dirty flag. */
  #dirty: Array<SteadyLease | SteadyJob> = []

  constructor(options: QueueView['options']) {
    this.#options = options
  }

  /** Discards everything. Called when the node stops. */
  clear(): void {
    this.#leases.clear()
    this.#jobs.clear()
    this.#dirty = []
  }

  /** Records a received heartbeat. Returns false if the state machine must handle it. */
  tryReceive(state: PeerState, { from, body }: Signed<Heartbeat>, monoMs: number): boolean {
    if (body.preparing !== undefined || body.held !== undefined || body.leavingMs !== undefined) return false
    const lease = this.#steadyLease(state, body.job, body.attempt)
    if (lease !== undefined) {
      const sender = lease.routineSenderOf(from, body)
      if (sender === undefined || monoMs >= lease.untilMono) return false
      sender.heardMono = monoMs
      this.#markDirty(lease)
      return true
    }
    const job = this.#steadyJob(state, body.job)
    if (job?.expects(from, body) !== true) return false
    // Copy the last-heard times on first write, because the original object belongs to the state machine's state.
    if (!job.isNoted) job.heard = { ...job.heard }
    this.#markDirty(job)
    job.heard[from] = monoMs
    if (body.hearsLead === true && from !== job.driver) job.leadSeenMonoMs = monoMs
    if (body.hearsLead === true) job.noteLinked(from)
    return true
  }

  /** The heartbeats that are due for a lease, or undefined if the state machine must handle this timer. */
  beat(state: PeerState, id: JobId, attemptNumber: number, monoMs: number): Beat | undefined {
    const lease = this.#steadyLease(state, id, attemptNumber)
    if (lease === undefined || monoMs >= lease.untilMono || monoMs - lease.beatMono > STALLED_MS) return undefined
    const { row, gang, stored, targets } = lease
    const silentMs = monoMs - lease.oldestHeardMono()
    if (gang !== undefined && silentMs >= LOST_MS) return undefined
    if (row.commit?.amendment !== undefined && lease.beats % SYNC_EVERY_BEATS === 1) return undefined
    const toRequester = lease.beats % 2 === 1
    this.#markDirty(lease)
    lease.beats++
    lease.beatMono = monoMs
    const { job, attempt, epoch } = row
    const body: Heartbeat = { type: 'heartbeat', job, attempt, epoch, count: lease.beats }
    if (stored !== undefined) body.stored = stored
    if (!toRequester) return { to: targets, body, requester: undefined }
    const copy = { ...body }
    if (gang === undefined && silentMs <= LEAD_HEARD_MS) copy.hearsLead = true
    const contention = lease.contention(this.#options, monoMs)
    if (contention !== undefined) copy.contention = contention
    return { to: targets, body, requester: { to: row.requester, body: copy } }
  }

  /**
   * Whether buffered heartbeats must be flushed before this input. Bidding never reads last-heard times, so offers and
   * their replies need no flush for other running jobs.
   */
  needsFlushBefore(input: Input): boolean {
    if (this.#dirty.length === 0) return false
    if (input.type !== 'message') return true
    const { body } = input.message
    const isOffer =
      body.type === 'jobOffer' || body.type === 'bid' || (body.type === 'refusal' && body.of === 'jobOffer')
    return !isOffer || this.#leases.get(body.job)?.isNoted === true || this.#jobs.get(body.job)?.isNoted === true
  }

  /** Returns the state with all buffered heartbeats applied, and clears the buffer. */
  flushInto(state: PeerState): PeerState {
    if (this.#dirty.length === 0) return state
    let { provider, requester } = state
    for (const entry of this.#dirty) {
      if (entry instanceof SteadyLease) provider = entry.flushed(provider)
      else requester = entry.flushed(requester)
    }
    this.#dirty = []
    return { ...state, provider, requester }
  }

  #markDirty(entry: SteadyLease | SteadyJob): void {
    if (entry.isNoted) return
    entry.isNoted = true
    this.#dirty.push(entry)
  }

  #steadyLease(state: PeerState, job: JobId, attempt: number): SteadyLease | undefined {
    const cached = this.#leases.get(job)
    if (cached?.attempt === attempt && cached.isOf(state)) return cached.isSteady ? cached : undefined
    // Unflushed updates must reach the state machine before the cache entry is replaced.
    if (cached?.isNoted === true || (cached === undefined && state.requester.jobs[job] !== undefined)) return undefined
    const created = new SteadyLease(this.#options.self, state, job, attempt, cached)
    evictIfFull(this.#leases)
    this.#leases.set(job, created)
    return created.isSteady ? created : undefined
  }

  #steadyJob(state: PeerState, id: JobId): SteadyJob | undefined {
    const cached = this.#jobs.get(id)
    if (cached?.isOf(state) === true) return cached.isSteady ? cached : undefined
    const created = new SteadyJob(state, id, cached)
    evictIfFull(this.#jobs)
    this.#jobs.set(id, created)
    return created.isSteady ? created : undefined
  }
}

/**
 * Evicts entries without unflushed updates once the cache is full. Most of those jobs have ended, and the rest can be
 * rebuilt from the state.
 */
function evictIfFull(cache: Map<JobId, SteadyLease | SteadyJob>): void {
  if (cache.size < MAX_CACHED_JOBS) return
  for (const [job, { isNoted }] of cache) if (!isNoted) cache.delete(job)
}
