/**
 * The heartbeats of a job that runs undisturbed. They are most events of a long job, and all that follows from one is the
 * time at which a peer was heard. So they do not go through the machine: a node notes them here, and puts them into the
 * machine's state before its next other input. Whatever could lead to more goes through the machine.
 *
 * The tests run scenarios with and without this, and expect the same traces.
 */
import { LEAD_HEARD_MS, LOST_MS, STALLED_MS } from '../../../protocol/limits.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { Heartbeat, JobId, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { SteadyJob, SteadyLease } from './steady-parts.ts'

/** A heartbeat that a member sends now. */
export interface Beat {
  to: readonly PeerId[]
  body: Heartbeat
  /** The requester and what it gets, after the others; undefined if this heartbeat does not go there. */
  requester: { to: PeerId; body: Heartbeat } | undefined
}

/** A node keeps what it knows of this many jobs. */
const MANY = 64

/** What a node has noted and its machine does not know yet. */
export class Steady {
  #self: PeerId
  #leases = new Map<JobId, SteadyLease>()
  #jobs = new Map<JobId, SteadyJob>()
  /** Those with something that the machine does not know. */
  #noted: Array<SteadyLease | SteadyJob> = []

  constructor(self: PeerId) {
    this.#self = self
  }

  /** Forgets everything, because the node has stopped. */
  clear(): void {
    this.#leases.clear()
    this.#jobs.clear()
    this.#noted = []
  }

  /** Notes a heartbeat that arrived. Returns false if it has to go through the machine. */
  hears(state: PeerState, { from, body }: Signed<Heartbeat>, monoMs: number): boolean {
    if (body.preparing !== undefined || body.held !== undefined || body.leavingMs !== undefined) return false
    const own = this.#lease(state, body.job, body.attempt)
    if (own !== undefined) {
      const voice = own.voiceOf(from, body)
      if (voice === undefined) return false
      voice.heardMono = monoMs
      this.#note(own)
      return true
    }
    const job = this.#job(state, body.job)
    if (job?.expects(from, body) !== true) return false
    // The object before is a part of the machine's state.
    if (!job.isNoted) job.heard = { ...job.heard }
    this.#note(job)
    job.heard[from] = monoMs
    if (body.hearsLead === true && from !== job.driver) job.leadSeenMonoMs = monoMs
    return true
  }

  /** The heartbeats of a lease that are due now, or undefined if the machine has to decide on them. */
  beat(state: PeerState, id: JobId, attemptNumber: number, monoMs: number): Beat | undefined {
    const own = this.#lease(state, id, attemptNumber)
    if (own === undefined || monoMs - own.beatMono > STALLED_MS) return undefined
    const { row, gang, stored, targets } = own
    const silentMs = monoMs - own.allHeardMono()
    if (gang !== undefined && silentMs >= LOST_MS) return undefined
    const toRequester = own.beats % 2 === 1
    this.#note(own)
    own.beats++
    own.beatMono = monoMs
    const { job, attempt, epoch } = row
    const body: Heartbeat = { type: 'heartbeat', job, attempt, epoch, count: own.beats }
    if (stored !== undefined) body.stored = stored
    if (!toRequester) return { to: targets, body, requester: undefined }
    const hearsLead = gang === undefined && silentMs <= LEAD_HEARD_MS
    return { to: targets, body, requester: { to: row.requester, body: hearsLead ? { ...body, hearsLead } : body } }
  }

  /**
   * Whether the machine has to know what was noted before an input. The market does not ask who was heard, so an offer and its
   * answers do not matter to jobs that run.
   */
  concerns(input: Input): boolean {
    if (this.#noted.length === 0) return false
    if (input.type !== 'message') return true
    const { body } = input.message
    const isOffer =
      body.type === 'jobOffer' || body.type === 'bid' || (body.type === 'refusal' && body.of === 'jobOffer')
    return !isOffer || this.#leases.get(body.job)?.isNoted === true || this.#jobs.get(body.job)?.isNoted === true
  }

  /** The state with everything that was noted. */
  flushed(state: PeerState): PeerState {
    if (this.#noted.length === 0) return state
    let { provider, requester } = state
    for (const own of this.#noted) {
      if (own instanceof SteadyLease) provider = own.flushed(provider)
      else requester = own.flushed(requester)
    }
    this.#noted = []
    return { ...state, provider, requester }
  }

  #note(own: SteadyLease | SteadyJob): void {
    if (own.isNoted) return
    own.isNoted = true
    this.#noted.push(own)
  }

  #lease(state: PeerState, job: JobId, attempt: number): SteadyLease | undefined {
    const known = this.#leases.get(job)
    if (known?.attempt === attempt && known.isOf(state)) return known.isSteady ? known : undefined
    // What was noted has to reach the machine first.
    if (known?.isNoted === true || (known === undefined && state.requester.jobs[job] !== undefined)) return undefined
    const made = new SteadyLease(this.#self, state, job, attempt, known)
    forgetSome(this.#leases)
    this.#leases.set(job, made)
    return made.isSteady ? made : undefined
  }

  #job(state: PeerState, id: JobId): SteadyJob | undefined {
    const known = this.#jobs.get(id)
    if (known?.isOf(state) === true) return known.isSteady ? known : undefined
    const made = new SteadyJob(state, id, known)
    forgetSome(this.#jobs)
    this.#jobs.set(id, made)
    return made.isSteady ? made : undefined
  }
}

/** Makes room for new jobs. Most of the others have ended, and what is known of them can be found out again. */
function forgetSome(all: Map<JobId, SteadyLease | SteadyJob>): void {
  if (all.size < MANY) return
  for (const [job, { isNoted }] of all) if (!isNoted) all.delete(job)
}
