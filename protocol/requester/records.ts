/** The requester's journal records and in-memory (volatile) records. */
import type { Funnel } from '../market/funnel.ts'
import type { AwaitedJob, JobSpec } from '../job-spec.ts'
import type { Commit, Digest, JobId, Loss, Outcome, Output, PeerId, Result } from '../messages/messages.ts'
import type { Introduced } from '../reputation/ledger.ts'
import type { EndedLease, Exclusion, Gang, GangMember, Headway, PlanRow, Replacing } from './job.ts'
import type { JobEvent } from './job-states.ts'
import type { Accounts, JobLive, JobProgress, RequesterState } from './state.ts'

/**
 * The progress that is recorded when an attempt is lost: the best so far (`headway`), and the number of consecutive
 * restarts without progress (`fruitless`).
 */
export interface Judged {
  headway?: Headway
  fruitless?: number
}

/** Records that are journalled. Wall-clock times end in `At` or are called `at`. */
export type RequesterDurable =
  | { type: 'requester/submitted'; job: JobId; spec: JobSpec; trace: string; at: number; readyAt?: number }
  /** The job waits for other jobs. `submitted` replaces it when the wait is over. */
  | { type: 'requester/deferred'; job: JobId; spec: JobSpec; trace: string; at: number; waitsFor: AwaitedJob[] }
  /** Replaces the job's `JobSpec.waitMs`. */
  | { type: 'requester/waitExtended'; job: JobId; waitMs: number }
  | { type: 'requester/termAsked'; job: JobId; attempt: number; number: number; termMs: number }
  /** All members have the term `termMs`, and none has used more than `longestMs`. */
  | { type: 'requester/termSettled'; job: JobId; attempt: number; termMs: number; longestMs: number }
  | { type: 'requester/offered'; job: JobId; attempt: number; isSplit?: true }
  | { type: 'requester/planned'; job: JobId; attempt: number; plan: PlanRow[]; funnel: Funnel; nodes?: number }
  | { type: 'requester/awarded'; job: JobId; attempt: number; peers: PeerId[] }
  | { type: 'requester/committed'; job: JobId; attempt: number; commit: Commit; gang: Gang }
  | { type: 'requester/leased'; job: JobId; attempt: number; peer: PeerId; commit: Digest }
  /** The leases of all members have arrived. */
  | { type: 'requester/formed'; job: JobId; attempt: number }
  | { type: 'requester/started'; job: JobId; attempt: number; at: number }
  /** A Started that arrived after the attempt was abandoned. Its usage must be paid anyway. */
  | { type: 'requester/startSeen'; job: JobId; attempt: number; at: number }
  | {
      type: 'requester/renewed'
      job: JobId
      attempt: number
      number: number
      elapsedMs: number
      unitMs: Record<PeerId, number>
      unitMsBeforeGrace?: Record<PeerId, number>
      /** The attempt's progress, if it has changed. */
      headway?: Headway
    }
  /**
   * A committed attempt was abandoned, and its lead has not responded yet. `counted` says whether this uses up a retry.
   */
  | {
      type: 'requester/withdrawn'
      job: JobId
      attempt: number
      failure: Outcome
      counted: boolean
      excluded: Record<PeerId, Exclusion>
    }
  /** The attempt is over. The next one begins after `waitMs`. */
  | {
      type: 'requester/failed'
      job: JobId
      attempt: number
      failure: Outcome | undefined
      counted: boolean
      replanned: boolean
      /**
       * The attempt had started and was lost. The next one may have fewer members, and failures are counted from 0
       * again.
       */
      restart?: true
      excluded: Record<PeerId, Exclusion>
      waitMs: number
      /** Sets the job's `lastBusy`. */
      busyAt?: number
      funnel: Funnel
      /** Providers that fit and were busy. */
      busy?: PeerId[]
    }
  /** The job could not start, and falls back to the next entry of `JobSpec.otherwise`, or to one of `alternatives`. */
  | { type: 'requester/relaxed'; job: JobId; attempt: number; lostPackages?: string; alternative?: number }
  | { type: 'requester/stopAsked'; job: JobId; unpaid?: string; unpaidCode?: string }
  | ({ type: 'requester/finished'; job: JobId; attempt: number; outcome: Outcome } & Judged)
  /** With `again`, another attempt follows. With `replaced`, the outcome's peer did not fail but is being replaced. */
  | ({
      type: 'requester/lost'
      job: JobId
      attempt: number
      outcome: Outcome
      again?: true
      at?: number
      replaced?: true
    } & Judged)
  /** Schedules a member's replacement for the next checkpoint. Without `replacing`, cancels it. */
  | { type: 'requester/replacing'; job: JobId; attempt: number; replacing?: Replacing }
  /** With `minNodes`: these members are lost, and the attempt continues. */
  | { type: 'requester/membersLost'; job: JobId; attempt: number; lost: Loss[]; at: number; replaced?: true }
  /** This provider gets an Award as a replacement. */
  | { type: 'requester/recruited'; job: JobId; attempt: number; row: PlanRow }
  | { type: 'requester/amended'; job: JobId; attempt: number; commit: Commit; added: GangMember[] }
  | { type: 'requester/joined'; job: JobId; attempt: number; peer: PeerId }
  | { type: 'requester/synced'; job: JobId; attempt: number; sync: NonNullable<Gang['sync']> }
  | ({ type: 'requester/resulted'; job: JobId; attempt: number; result: Result } & Judged)
  /** `worthMs` is the ledger value of the usage. Present if the receipt is countersigned. */
  | {
      type: 'requester/leaseEnded'
      job: JobId
      attempt: number
      ended: EndedLease
      worthMs?: number
      introduced?: Introduced
    }
  | {
      type: 'requester/ended'
      job: JobId
      attempt: number
      outcome: Outcome
      accepted: Digest
      missing: Output[]
      /** Providers still have the missing files, and the Result is not acknowledged until they are downloaded. */
      awaitsFiles?: true
      funnel: Funnel
      at: number
    }
  /** A lead that was lost when the job ended has returned with its Result. */
  | { type: 'requester/resultCame'; job: JobId; attempt: number; result: Result }
  /** Files missing at the end of the job have arrived, or are now known to be lost. */
  | { type: 'requester/filesCame'; job: JobId; attempt: number; missing: Output[] }
  | { type: 'requester/forgotten'; job: JobId; attempt: number }

/** Records that are applied and not journalled. */
export type RequesterVolatile = {
  volatile: true
} /** Entering a state discards the volatile data that only earlier states needed. */ & (
  | { type: 'requester/entered'; job: JobId; monoMs: number }
  /** Updates the job's in-memory state, such as bids and grants. */
  | { type: 'requester/liveChanged'; job: JobId; change: Partial<JobLive> }
  | { type: 'requester/progressed'; job: JobId; progress: JobProgress }
  /** State shared by all jobs. */
  | { type: 'requester/viewChanged'; change: Partial<Omit<RequesterState, 'jobs' | 'accounts' | 'live' | 'progress'>> }
)

/** Updates some of the payment accounts. It is journaled, and belongs to no job. */
export type Accounted = { type: 'requester/accounted' } & Partial<Accounts>

export type RequesterRecord = RequesterDurable | Accounted | RequesterVolatile

/** The event of `JOB_TRANSITIONS` that a record stands for. Other records do not change a job's state. */
export const RECORD_EVENTS: Readonly<Partial<Record<RequesterRecord['type'], JobEvent>>> = Object.freeze({
  'requester/offered': 'offer',
  'requester/planned': 'plan',
  'requester/awarded': 'award',
  'requester/committed': 'commit',
  'requester/formed': 'lease',
  'requester/started': 'start',
  'requester/withdrawn': 'withdraw',
  'requester/failed': 'retry',
  'requester/finished': 'finish',
  'requester/lost': 'lose',
  'requester/resulted': 'result',
  'requester/ended': 'end'
})
