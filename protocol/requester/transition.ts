/** One transition of the requester's state machine. */
import { MESSAGE_TTL_MS, OFFER_TTL_MS } from '../limits.ts'
import type { Effect, SwarmEvent } from '../effects.ts'
import type { Moment } from '../state-machine.ts'
import type { JobId, Message, PeerId } from '../messages/messages.ts'
import { backoffMs } from '../market/backoff.ts'
import { applyRequester } from './apply.ts'
import { audienceOf, isInAudience } from './audience.ts'
import type { Ledger } from '../reputation/ledger.ts'
import type { RequesterContext } from './options.ts'
import type { Job } from './job.ts'
import { JobState } from './job-states.ts'
import { phaseMs, STATE_SPANS, STATE_TIMERS, type TimerName, timerKey } from './phases.ts'
import type { RequesterRecord } from './records.ts'
import { type JobLive, liveOf, rulesOf, type RequesterState } from './state.ts'

/** Collects the records and effects of a transition. `state` always includes the records so far. */
export class Transition {
  state: RequesterState
  readonly at: Moment
  readonly context: RequesterContext
  /** The ledger before this transition. */
  readonly reputation: Ledger
  readonly records: RequesterRecord[] = []
  readonly effects: Effect[] = []

  constructor(state: RequesterState, at: Moment, context: RequesterContext, reputation: Ledger) {
    this.state = state
    this.at = at
    this.context = context
    this.reputation = reputation
  }

  /** The job, which must exist: callers check this first. */
  job(id: JobId): Job {
    const job = this.state.jobs[id]
    if (job === undefined) throw new Error(`no job ${id} in this transition`)
    return job
  }

  /** The only providers that may learn of the job. Undefined if it may be offered to the whole network. */
  audience(job: Job): PeerId[] | undefined {
    return audienceOf(this.state.contacts, rulesOf(this.state, job))
  }

  /** Whether the job may be offered to this provider. */
  allows(job: Job, peer: PeerId): boolean {
    return isInAudience(this.state.contacts, rulesOf(this.state, job), peer)
  }

  live(id: JobId): JobLive {
    return liveOf(this.state, id)
  }

  /**
   * Adds and applies a record. If it changes the job's state, the timers of the old state are cleared and the new time
   * limit starts.
   */
  record(record: RequesterRecord): void {
    const before = 'job' in record ? this.state.jobs[record.job] : undefined
    const enteredMonoMs = before === undefined ? 0 : this.live(before.job).enteredMonoMs
    this.state = applyRequester(this.state, record)
    this.records.push(record)
    const after = 'job' in record ? this.state.jobs[record.job] : undefined
    if (before !== undefined && after === undefined) this.timer('clear', before.job, 'phase')
    if (after === undefined || before?.state === after.state) return
    if (before !== undefined) this.leaveState(before, enteredMonoMs)
    if (after.state !== JobState.ended) {
      this.record({ type: 'requester/entered', volatile: true, job: after.job, monoMs: this.at.monoMs })
    }
    this.startPhaseTimer(after.job)
  }

  /** Updates the job's volatile state, which a restart loses. */
  updateLive(job: JobId, change: Partial<JobLive>): void {
    this.record({ type: 'requester/liveChanged', volatile: true, job, change })
  }

  /** Sets one provider's entry in a map of the job's volatile state. */
  note<K extends 'asks' | 'bids' | 'grants' | 'measuredPaces' | 'paces' | 'refused'>(
    job: JobId,
    field: K,
    peer: PeerId,
    value: NonNullable<JobLive[K][PeerId]>
  ): void {
    this.updateLive(job, { [field]: { ...this.live(job)[field], [peer]: value } })
  }

  /** Updates the last-heard time of these peers. */
  markHeard(job: JobId, peers: readonly PeerId[], change: Partial<JobLive> = {}): void {
    const timestamps = Object.fromEntries(peers.map((peer) => [peer, this.at.monoMs]))
    this.updateLive(job, { ...change, heard: { ...this.live(job).heard, ...timestamps } })
  }

  /** Sets the job's clock: `elapsedMs` have passed since Started. */
  setClock(job: JobId, elapsedMs: number): void {
    this.updateLive(job, { clockMonoMs: this.at.monoMs, clockElapsedMs: elapsedMs })
  }

  send(to: PeerId, body: Message): void {
    const ttlMs = body.type === 'jobOffer' ? OFFER_TTL_MS : MESSAGE_TTL_MS
    this.effects.push({ type: 'send', to, body, ttlMs })
  }

  /** Adds an event about a job to the event log. */
  emit(job: Job, event: string, fields: Omit<SwarmEvent, 'event'> = {}): void {
    this.effects.push({
      type: 'emit',
      event: { event, trace: job.trace, job: job.job, attempt: job.attempt, ...fields }
    })
  }

  /** Starts a timer of the job, or clears it. */
  timer(afterMs: number | 'clear', job: JobId, name: TimerName): void {
    const key = timerKey(job, name)
    this.effects.push(afterMs === 'clear' ? { type: 'clearTimer', key } : { type: 'setTimer', key, afterMs })
  }

  /** Schedules the next retransmission of this state's requests, with exponential backoff. */
  scheduleRepeat(job: JobId, isResultDownload = false): void {
    const { tries, fetches } = this.live(job)
    this.timer(backoffMs(tries + fetches, this.at.rng), job, 'repeat')
    this.updateLive(job, isResultDownload ? { fetches: fetches + 1 } : { tries: tries + 1 })
  }

  /** Starts or restarts the timeout of the job's current state. */
  startPhaseTimer(job: JobId): void {
    this.timer(phaseMs(this.state, this.job(job), this.context, this.at.monoMs), job, 'phase')
  }

  private leaveState(before: Job, startMono: number): void {
    for (const name of STATE_TIMERS[before.state]) this.timer('clear', before.job, name)
    const step = STATE_SPANS[before.state]
    const ms = this.at.monoMs - startMono
    if (step === undefined || startMono === 0 || (before.state === JobState.waiting && ms === 0)) return
    this.emit(before, 'span', { step, startMono, ms })
  }
}
