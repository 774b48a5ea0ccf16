/** Messages while a program runs: heartbeats, signed usage, progress, and lost members. */
import type { OfAttempt, OfLease, PeerId } from './common.ts'
import type { EndCause, Outcome } from './end.ts'
import type { SyncState } from './sync.ts'

/**
 * Every second between the lead and each member, and every 2 s from each member to the requester. `count` is 0 before
 * Started.
 */
export interface Heartbeat extends OfLease {
  type: 'heartbeat'
  count: number
  /** From the head: how many changes the run's storage has seen in all attempts. 0 or absent: none, or not known. */
  stored?: number
  /**
   * Before Started: what is done for an environment that is being made here or, if the lead says so, at any member. The
   * phase timeout waits for it. Never empty.
   */
  preparing?: string
  /** From the lead to the requester, while it keeps the sandbox of a program that failed. */
  held?: Held
  /**
   * To the requester: the owner of this provider wants the job to go elsewhere within this time, if it can. 0: as soon as it
   * can. Absent: it may stay, or the provider is of an older version.
   */
  leavingMs?: number
  /** From another member to the requester: it has heard the lead just now. Members of older versions never say so. */
  hearsLead?: true
}

/** A program that failed, without its last lines. Its lease goes on for `leftMs` at most. */
export interface Held {
  outcome: Outcome
  leftMs: number
}

/** A member whose renewal is late asks the requester to sign, then the delegates in order. */
export interface RenewAsk extends OfLease {
  type: 'renewAsk'
  unitMs: number
}

/** The signed usage of a lease. `unitMs` is a total: units × milliseconds since Started. */
export interface LeaseRenew extends OfLease {
  type: 'leaseRenew'
  number: number
  unitMs: number
}

/** With `perNode`, to the lead: this member's own process has ended. Repeated until Finish. */
export interface Exited extends OfLease {
  type: 'exited'
  outcome: Outcome
  sync?: SyncState | undefined
}

/** What the program reported about its progress. It is only a claim of the job, and its size is limited. */
export interface ProgramReport {
  /** Grows with each report of this member. */
  number: number
  /** E.g. loss, epoch or samples_per_s. At most 32 metrics, whose names have at most 64 characters. */
  metrics: Record<string, number>
  step: number
}

/**
 * The newest report, to the requester. Not repeated: a later report replaces it, and the Result contains the last one.
 */
export interface Progress extends OfLease, ProgramReport {
  type: 'progress'
}

/** A member that the lead counts as lost, with what it knows about the reason. */
export interface Loss {
  peer: PeerId
  cause: EndCause
  detail: string
}

/**
 * With `minNodes`: the members that are lost while the others continue. Only the lead creates these lists, and the one
 * with the highest `number`, which is how many are lost, counts. It goes to the requester and to all members, also the
 * lost ones, until each has sent it back.
 */
export interface Members extends OfAttempt {
  type: 'members'
  number: number
  lost: Loss[]
}
