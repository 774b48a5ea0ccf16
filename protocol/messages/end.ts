/**
 * Messages about the end of an attempt: its outcome, the usage, and the results. Among the end causes, `driverLost`
 * means that the lead was lost, and `termOver` that the lease reached its time limit.
 */
import type { Blob, Digest, AttemptRef, LeaseRef, PeerId, Signed, UnitId } from './common.ts'
import type { SyncState } from './sync.ts'
import type { ScalarBatch } from './scalars.ts'
import type { Payment, Voucher } from './payment.ts'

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
  unpaid: 'unpaid',
  restarted: 'restarted',
  released: 'released',
  notStarted: 'not-started',
  noProvider: 'no-provider',
  preparing: 'preparing-failed',
  environmentFailed: 'environment-failed',
  dataFailed: 'data-failed'
} as const

export type EndCause = (typeof EndCause)[keyof typeof EndCause]

/** Refines an `EndCause` (README, section 10.6). */
export const ReasonCode = {
  packages: 'packages',
  condaUnsolved: 'conda-unsolved',
  image: 'image',
  apt: 'apt',
  mount: 'mount',
  strict: 'strict',
  environment: 'environment',
  ptxDriver: 'ptx-driver',
  setupScript: 'setup-script',
  background: 'background',
  input: 'input',
  separateGroups: 'separate-groups',
  /** Only in stored outcomes. */
  logLimit: 'log-limit',
  noTunnel: 'no-tunnel',
  silent: 'silent',
  leadSilent: 'lead-silent',
  leadLost: 'lead-lost',
  replaced: 'replaced',
  idle: 'idle',
  reclaimed: 'reclaimed',
  paused: 'paused',
  endedByOwner: 'ended-by-owner',
  gpusIdle: 'gpus-idle',
  providerRemoved: 'provider-removed',
  requesterRemoved: 'requester-removed',
  advanceUsedUp: 'advance-used-up',
  maxCost: 'max-cost',
  monthlyLimit: 'monthly-limit',
  allowance: 'allowance',
  tooFewBids: 'too-few-bids',
  tooFewGpus: 'too-few-gpus',
  planOnly: 'plan-only'
} as const

export type ReasonCode = (typeof ReasonCode)[keyof typeof ReasonCode]

/** The requester declared the lead lost, as opposed to the lead reporting its own end. */
export const LEAD_GIVEN_UP: readonly unknown[] = [
  ReasonCode.leadSilent,
  ReasonCode.leadLost,
  ReasonCode.providerRemoved
]

export interface Reason {
  /** Only for display. */
  detail: string
  /** A `ReasonCode`, or a newer version's. */
  reasonCode?: string
  diagnosis?: Diagnosis
}

/** What a provider found out about a failed preparation. Outcomes and lease ends carry it, but losses do not. */
export interface Diagnosis {
  /** With the code `strict`: how the job differs from its project. */
  differences?: string[]
  /** With the code `setup-script`: how the script ended. */
  setupSummary?: string
  /** The failure concerns a CUDA build of torch, such as `torch==2.13.0+cu126`. */
  isTorchBuild?: boolean
}

/** How the program or the attempt ended. `peer` is the provider where it happened, or empty. */
export interface Outcome extends Reason {
  cause: EndCause
  exitCode: number
  signal: string
  peer: PeerId
  lastLines: string[]
  /** The provider that `peer` could not connect to, if that was the cause. */
  apart?: PeerId
  /** Why the requester did not ask some providers. Never sent. */
  restriction?: string
}

/** From the lead to members and requester: the attempt is over. Members stop their work and pack their output. */
export interface Finish extends AttemptRef {
  type: 'finish'
  outcome: Outcome
}

/**
 * From the requester. Before Started, it releases leases and holds (short reservations). After Started, it stops the
 * job if sent to the lead, and ends the lease if sent to another member.
 */
export interface Release extends AttemptRef {
  type: 'release'
  cause: EndCause
  /** As in a `Loss`: only the lease with this epoch is meant. */
  lostEpoch?: number
}

/**
 * The usage under one lease. The provider signs it, and the requester countersigns it in a `ReceiptSignature`. It is a
 * record, not a payment.
 */
export interface UsageReceipt extends LeaseRef {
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
  /** Absent for a provider's own job, if no time is left to sign, and in some stored receipts. */
  unitTime?: Signed<UnitTime>
  /** Absent: the price is in credits. */
  payment?: Payment
}

/**
 * A provider's statement that its units served only one lease during this interval. It is signed separately, so it can
 * be shown without revealing the job. Two overlapping ones form a double-lease proof.
 */
export interface UnitTime {
  type: 'unitTime'
  units: UnitId[]
  /** The Commit's digest, which identifies the lease without revealing its content. */
  commit: Digest
  /** The provider's wall-clock time, adjusted so that it never goes backward for a unit. */
  sinceAt: number
  untilAt: number
}

/**
 * From a member to the requester and the lead, repeated until acknowledged: the lease has ended and its processes are
 * gone. Without a receipt nothing is billed.
 */
export interface LeaseEnd extends LeaseRef, Reason {
  type: 'leaseEnd'
  cause: EndCause
  output: Blob | undefined
  receipt: Signed<UsageReceipt> | undefined
  /** The member that this one could not connect to, if that was the cause. */
  apart?: PeerId
  /** Why the program's output is missing: the disk was too full even for a placeholder note. */
  lost?: string
  observed?: Observed
}

/** What a member saw the program do that can make its result wrong. */
export interface Observed {
  /** It started a process group or an MPI world. */
  hasGroup: boolean
  /** Such a group had ranks on this member only, although its launcher had the others too. */
  isConfined: boolean
  /** The ranks of the members to which it had a connection. */
  reached: number[]
}

/** The requester's countersignature on a receipt. It is a separate message, so that its envelope serves as proof. */
export interface ReceiptSignature {
  type: 'receiptSignature'
  receipt: Signed<UsageReceipt>
  /** The program's speed, if it reported steps. Signed separately, so it can be shown without revealing the price. */
  speed?: Signed<SpeedNote>
}

/** A requester's measurement of how fast a provider ran a program. The provider shows it to other requesters. */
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

export interface LeaseEndAck extends LeaseRef {
  type: 'leaseEndAck'
  signature: Signed<ReceiptSignature> | undefined
  /** Why the requester refused to countersign the receipt, or empty. */
  dispute: string
  /** Pays the receipt's outstanding amount. */
  voucher?: Voucher
}

export interface Output {
  peer: PeerId
  name: string
  blob: Blob
}

/** A progress report from the program. It is unverified, and limited in size. */
export interface ProgramReport {
  /** A sequence number that increases with each report of this member. */
  number: number
  /** E.g. loss, epoch or samples_per_s. At most 32 metrics, whose names have at most 64 characters. */
  metrics: Record<string, number>
  step: number
}

/**
 * From the lead to the requester and to the backup result holder. Repeated until acknowledged, or until the retention
 * time is over.
 */
export interface Result extends AttemptRef {
  type: 'result'
  outcome: Outcome
  outputs: Output[]
  log: Blob
  holders: PeerId[]
  /** The last progress report of the lead's program, in case the requester was offline. */
  lastReport?: ProgramReport | undefined
  /** A summary of the logged scalars, in case the requester was offline. */
  scalars?: ScalarBatch | undefined
  /** With `needs.sync`: all members' sync reports, and the members that the lead considers lost. */
  sync?: SyncState | undefined
}

export interface ResultAck extends AttemptRef {
  type: 'resultAck'
}

/**
 * Requests an attempt's state after a restart or a timeout. The response is the latest of Started, Finish and Result,
 * or a Refusal with the code `unknown`.
 */
export interface StatusAsk extends AttemptRef {
  type: 'statusAsk'
  /** Asks a pool about this provider. If it no longer exists, the Refusal names this field. */
  poolProvider?: PeerId
}
