/** Messages while a program runs: heartbeats, signed usage, progress, and lost members. */
import type { AttemptRef, JobId, LeaseRef, PeerId } from './common.ts'
import type { EndCause, Outcome, ProgramReport, Reason } from './end.ts'
import type { SyncState } from './sync.ts'
import type { Voucher } from './payment.ts'

/**
 * Every second between the lead and each member, and every 2 s from each member to the requester. `count` is 0 before
 * Started.
 */
export interface Heartbeat extends LeaseRef {
  type: 'heartbeat'
  count: number
  /**
   * From the member that runs Ray's head: the number of changes to the run's storage, across all attempts. 0 or absent:
   * none, or unknown.
   */
  stored?: number
  /** To the requester: the latest attempt in which the program wrote a newer checkpoint that is backed up. */
  checkpointAttempt?: number
  /**
   * Before Started: the progress of an environment build at the sender or, from the lead, at any member. It extends the
   * phase timeout. Never empty.
   */
  preparing?: string
  /** From the lead to the requester, while it keeps the sandbox of a program that failed. */
  held?: HeldFailure
  /**
   * To the requester: the provider asks the job to migrate within this time, or as soon as possible if 0. Absent if the
   * job may stay.
   */
  leavingMs?: number
  /** To the requester: this member has recently heard from the lead. */
  hearsLead?: true
  /**
   * To the lead, with `perNode`: this provider is leaving, and its process is saving its work.
   */
  stopping?: true
  /** With `stopping`: the `ReasonCode`, if there is one. */
  stopCode?: string
  /** To the requester, with `Terms.outageMs`: the lead's node has died, or this member's process has failed. */
  givesUp?: true
  /** From the lead to the requester: how many members Ray's pending demand needs in all. */
  nodesWanted?: number
  /** With `nodesWanted`: how much longer the lead's owner lets its lease run. */
  endsInMs?: number
  /** To the requester, while queued jobs could use this lease's units. */
  contention?: Contention
  /** From a map in a private network: the units that its user holds in all. */
  unitsInUse?: number
}

export interface Contention {
  /** How many of them belong to other users. */
  jobs: number
  rivals: Rival[]
}

/** A queued job for which a map should return this lease, or a Ray job should stop growing. */
export interface Rival {
  job: JobId
  nodes: number
  /** It goes first only if the lease's user holds more units than this. Absent: in any case. */
  aboveUnits?: number
  /** The age of the offer from which `aboveUnits` follows. */
  ageMs: number
  /** How many of the requester's leases that name it here must end. Any of them will do. */
  leaseCount?: number
}

/**
 * A failed program whose sandbox is kept for debugging. `outcome` omits the log lines, and the lease ends within
 * `leftMs`.
 */
export interface HeldFailure {
  outcome: Outcome
  leftMs: number
}

/**
 * A renewal request. A member whose renewal is late sends it to the requester, then to the delegates (members that may
 * sign for the requester) in order.
 */
export interface RenewAsk extends LeaseRef {
  type: 'renewAsk'
  unitMs: number
  /** The lease is stopping, and its program is saving its work. Only for a paid lease with `Terms.graceMs`. */
  inGrace?: boolean
}

/** The signed usage of a lease. `unitMs` is a total: units × milliseconds since Started. */
export interface LeaseRenew extends LeaseRef {
  type: 'leaseRenew'
  number: number
  unitMs: number
  /** Only from the requester of a lease that is paid through a channel. */
  voucher?: Voucher
}

/** Sets the term of a running lease, counted from its start. A higher `number` replaces a lower one. */
export interface TermAsk extends LeaseRef {
  type: 'termAsk'
  number: number
  termMs: number
}

/** The answer to a TermAsk. With `limit`, the term stays as it was. */
export interface TermAnswer extends LeaseRef {
  type: 'termAnswer'
  number: number
  limit?: TermLimit
}

/** The longest term that a provider can give a lease, and what sets it. */
export interface TermLimit {
  by: 'max-term' | 'network' | 'hours' | 'reservation' | 'strangers-share'
  longestMs: number
}

/** With `perNode`, to the lead: this member's own process has ended. Repeated until Finish. */
export interface Exited extends LeaseRef {
  type: 'exited'
  outcome: Outcome
  sync?: SyncState | undefined
}

/**
 * The newest report, to the requester. Not repeated: a later report replaces it, and the Result contains the last one.
 */
export interface Progress extends LeaseRef, ProgramReport {
  type: 'progress'
}

/** A member that the lead considers lost, with the known cause. */
export interface Loss extends Reason {
  peer: PeerId
  cause: EndCause
  /** With `Commit.maxNodes`: the epoch of the lost lease, because its provider may join again. */
  lostEpoch?: number
}

/**
 * With `minNodes`: the lead's list of lost members. `number` counts the losses and is its version. The requester and
 * the members acknowledge it by echoing it. Lost members get it too, and end their leases.
 */
export interface Members extends AttemptRef {
  type: 'members'
  number: number
  lost: Loss[]
}
