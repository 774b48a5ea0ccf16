/** Messages about the end of an attempt: its outcome, the usage, and the results. */
import type { Blob, Digest, OfAttempt, OfLease, PeerId, Signed, UnitId } from './common.ts'
import type { ProgramReport } from './running.ts'
import type { SyncState } from './sync.ts'
import type { ScalarBatch } from './scalars.ts'

export const EndCause = {
  succeeded: 'succeeded',
  failed: 'failed',
  stopped: 'stopped',
  outOfMemory: 'out-of-memory',
  providerLost: 'provider-lost',
  driverLost: 'driver-lost',
  runtimeFailed: 'runtime-failed',
  withdrawn: 'withdrawn',
  termOver: 'term-over',
  lapsed: 'lapsed',
  restarted: 'restarted',
  released: 'released',
  notStarted: 'not-started',
  noProvider: 'no-provider',
  preparing: 'preparing-failed',
  environmentFailed: 'environment-failed',
  dataFailed: 'data-failed'
} as const

export type EndCause = (typeof EndCause)[keyof typeof EndCause]

/** How the program or the attempt ended. `peer` is the provider where it happened, or empty. */
export interface Outcome {
  cause: EndCause
  exitCode: number
  signal: string
  peer: PeerId
  detail: string
  lastLines: string[]
  /** The provider that `peer` could not be joined to, if that was the reason. */
  apart?: PeerId
}

/** From the lead to members and requester: the attempt is over. Members stop their work and pack their output. */
export interface Finish extends OfAttempt {
  type: 'finish'
  outcome: Outcome
}

/**
 * From the requester. Before Started it gives holds and leases back. After Started it stops the job if it goes to the
 * lead, and ends the lease of any other member.
 */
export interface Release extends OfAttempt {
  type: 'release'
  cause: EndCause
}

/**
 * The usage under one lease. The provider signs it, and the requester countersigns it in a `ReceiptSignature`. It is a
 * record, not a payment.
 */
export interface UsageReceipt extends OfLease {
  type: 'usageReceipt'
  provider: PeerId
  requester: PeerId
  units: UnitId[]
  startedAt: number
  endedAt: number
  unitMs: number
  signedUnitMs: number
  priceMicroPerGpuHour: number
  amountMicro: number
  cause: EndCause
  /** Absent in receipts of older versions. */
  unitTime?: Signed<UnitTime>
}

/**
 * A provider's word that its units worked for one lease alone during this time. It is signed by itself, so that anybody
 * can be shown it without the job. Two of them that contradict each other prove that a unit was leased twice at once.
 */
export interface UnitTime {
  type: 'unitTime'
  units: UnitId[]
  /** The digest of the Commit. It tells leases apart, and says nothing to peers that do not have the Commit. */
  commit: Digest
  /** By the provider's own count for each unit, which follows the wall clock and never runs back. */
  sinceAt: number
  untilAt: number
}

/**
 * From a member to requester and lead, repeated until acknowledged: the lease has ended and its work is dead. Without a
 * receipt nothing is billed.
 */
export interface LeaseEnd extends OfLease {
  type: 'leaseEnd'
  cause: EndCause
  detail: string
  output: Blob | undefined
  receipt: Signed<UsageReceipt> | undefined
  /** The member that this one could not be joined to, if that was the reason. */
  apart?: PeerId
  /** Why there is no output although the program ran: the disk had no room, not even for a note in its place. */
  lost?: string
}

/**
 * The requester's signature under a received receipt. It is a message of its own, so that its envelope is the proof.
 */
export interface ReceiptSignature {
  type: 'receiptSignature'
  receipt: Signed<UsageReceipt>
  /** How fast the program ran, if it reported its steps. It is signed by itself, so that it can be shown without the price. */
  speed?: Signed<SpeedNote>
}

/** A requester's word about how fast a provider ran a program. The provider shows it to other requesters. */
export interface SpeedNote {
  type: 'speedNote'
  provider: PeerId
  /** See `Requirements.family`. */
  family: string
  /** The GPU's model, or empty. */
  gpu: string
  gpus: number
  stepsPerSecond: number
}

export interface LeaseEndAck extends OfLease {
  type: 'leaseEndAck'
  signature: Signed<ReceiptSignature> | undefined
  dispute: string
}

export interface Output {
  peer: PeerId
  name: string
  blob: Blob
}

/**
 * From the lead to the requester and to the holder of the copy. Repeated until acknowledged, or until the retention
 * time is over.
 */
export interface Result extends OfAttempt {
  type: 'result'
  outcome: Outcome
  outputs: Output[]
  log: Blob
  holders: PeerId[]
  /** The last report of the program on the lead, for a requester that was away. */
  lastReport?: ProgramReport | undefined
  /** A summary of the scalars that it logged, for the same purpose. */
  scalars?: ScalarBatch | undefined
  /** With `needs.sync`: what all members reported, and whom the lead counts as lost. */
  sync?: SyncState | undefined
}

export interface ResultAck extends OfAttempt {
  type: 'resultAck'
}

/**
 * Asks for an attempt's state after a restart or a silence. The answer is the latest of Started, Finish and Result, or
 * a Refusal {unknown}.
 */
export interface StatusAsk extends OfAttempt {
  type: 'statusAsk'
}
