/** Messages while a program runs: heartbeats, signed usage, progress, and lost members. */
import type { OfAttempt, OfLease, PeerId } from './common.ts'
import type { EndCause, Outcome, ProgramReport } from './end.ts'
import type { SyncState } from './sync.ts'
import type { Voucher } from './payment.ts'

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
   * Before Started: the progress of an environment build at the sender or, from the lead, at any member. It extends the
   * phase timeout. Never empty.
   */
  preparing?: string
  /** From the lead to the requester, while it keeps the sandbox of a program that failed. */
  held?: Held
  /**
   * To the requester: the provider asks the job to migrate within this time, or as soon as possible if 0. Absent if the
   * job may stay, and in older versions.
   */
  leavingMs?: number
  /** To the requester: this member has recently heard from the lead. Older versions never set it. */
  hearsLead?: true
  /** To the lead, with `perNode`: this provider has withdrawn, and its rank is saving. Older versions never set it. */
  stopping?: true
}

/** A failed program under inspection. `outcome` omits the log lines, and the lease lasts at most `leftMs` longer. */
export interface Held {
  outcome: Outcome
  leftMs: number
}

/** A member whose renewal is late asks the requester to sign, then the delegates in order. */
export interface RenewAsk extends OfLease {
  type: 'renewAsk'
  unitMs: number
  /** The lease is stopping, and its program is saving its work. Only with `Terms.paysGrace`. */
  inGrace?: boolean
}

/** The signed usage of a lease. `unitMs` is a total: units × milliseconds since Started. */
export interface LeaseRenew extends OfLease {
  type: 'leaseRenew'
  number: number
  unitMs: number
  /** Only from the requester of a lease that is paid through a channel. */
  voucher?: Voucher
}

/** With `perNode`, to the lead: this member's own process has ended. Repeated until Finish. */
export interface Exited extends OfLease {
  type: 'exited'
  outcome: Outcome
  sync?: SyncState | undefined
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
 * With `minNodes`: the lead's list of lost members. `number` is its length and serves as its version. The requester and
 * the members acknowledge it by echoing it. Lost members get it too, and end their leases.
 */
export interface Members extends OfAttempt {
  type: 'members'
  number: number
  lost: Loss[]
}
