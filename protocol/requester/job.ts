/** A job as its requester stores it. */
import { needsConda } from '../fit/features.ts'
import type { Funnel } from '../market/funnel.ts'
import type { Link } from '../market/links.ts'
import type { RunTime } from '../market/run-time.ts'
import type { Relation } from '../contacts.ts'
import type { AwaitedJob, Demands, JobSpec } from '../job-spec.ts'
import type {
  Commit,
  Digest,
  EndCause,
  JobId,
  LeaseEnd,
  Outcome,
  Output,
  PeerId,
  ReceiptSignature,
  Requirements,
  Result,
  Signed,
  Terms,
  UnitId,
  Versions
} from '../messages/messages.ts'
import type { JobState } from './job-states.ts'
import type { Payment } from '../messages/payment.ts'
import type { Channel } from '../payment/channel.ts'

/**
 * A provider in a plan. `member`: it is wanted and gets an Award. `spare`: it gets an Award in case a member fails.
 * `reserve`: it is kept for a later attempt.
 */
export interface PlanRow {
  peer: PeerId
  /** The pool that this provider belongs to. */
  pool?: PeerId
  name: string
  region: string
  role: 'member' | 'spare' | 'reserve'
  /** Whose machine it was when the plan was made. Absent in jobs of older versions. */
  relation?: Relation
  /** The image that it had proved when the plan was made. */
  attestedImage?: string
  units: UnitId[]
  model: string
  priceMicroPerGpuHour: number
  /** Absent: the price is in credits. */
  payment?: Payment
  /** With `payment`: the most that may be spent there, and what bounds it. */
  allowance?: Allowance
  /** With a channel: about how much is deposited at the start. 0 if an earlier deposit suffices. */
  depositMicro?: number
  /** With `payment`: the grace period, if the job asks for one. */
  graceMs?: number
  /** Without `payment`: how long the job is safe there while the requester is away. Absent: for its whole term. */
  survivesAbsenceMs?: number
  /** With `payment`: the attempt's `Terms.advanceMs`, and the job's cost limit. */
  advanceMs?: number
  maxCostMicro?: number
  /** Set if the lease ends after so long without its requester, whatever is left of its advance. */
  maxUnsignedMs?: number
  startWaitMs: number
  /** What the provider has to fetch of the job's image. Absent if it has all of it. */
  imageBytes?: number
  /** The job's volumes there. One of size 0 starts empty. */
  volumes?: Array<{ name: string; isDefault: boolean; sizeBytes: number }>
  transferMs: number
  /** How much longer the transfer would take without the provider's upload cache. */
  savedTransferMs?: number
  /** How long it takes to send the job's data sets there. Absent if it has none, or if a hub has them. */
  dataMs?: number
  completionMs: number
  /** How long the program will probably run there. Absent if nothing says so. */
  expected?: RunTime
  versions: Versions
  /** How long ago it failed a job of this peer. Absent if it did not lately. */
  failedAgoMs?: number
  /** Chosen for exploration, to measure its speed. */
  isTrial?: true
  /** Its worst measured link to the chosen providers, and the number of them with a measurement. */
  link?: Link & { peers: number }
  /** Its number of layers in a split. Such a plan has only members, ordered by rank. */
  layers?: number
}

/** `deposits`: the rest of the monthly limit is deposited for other providers. */
export interface Allowance {
  micro: number
  by: 'limit' | 'trust' | 'deposits'
}

/** A committed member. Its receipts are checked against these values. */
export interface GangMember {
  peer: PeerId
  name: string
  index: number
  epoch: number
  units: UnitId[]
  priceMicroPerGpuHour: number
  /** Absent: the price is in credits. */
  payment?: Payment
  channel?: Channel
  /** Set if the lease is renewed during its grace period: the most of that period that is billed. */
  billedGraceMs?: number
  /** Set if `Terms.advanceMs` applies to this lease. */
  advanceMs?: number
  /** Who introduced this requester to the member, and the credit granted, in ms of the reference GPU. */
  introduced?: { by: PeerId; unitMs: number }
  /** Its units' speed relative to the reference GPU (`reputation/worth.ts`). Absent in jobs from older versions. */
  speed?: number
  /** For a replacement: its rank, the time from Started to its Commit, and whether it has joined the training. */
  replaces?: number
  addedMs?: number
  hasJoined?: true
}

/** A program's progress. */
export interface Headway {
  /** The number of changes to the run's storage. */
  stored: number
  /** The step of its last report. */
  step: number
  /** Its running time, so that a program with no visible progress is not abandoned too early. */
  ranMs?: number
}

/** A committed attempt. All of them are kept, because receipts may arrive much later. */
export interface Gang {
  attempt: number
  members: GangMember[]
  head: PeerId
  driver: PeerId
  delegates: PeerId[]
  terms: Terms
  /** How long a silent lead is awaited, if the job outlasts silence. */
  maxSilenceMs?: number
  /** This peer's wall clock at the Commit and at Started. */
  committedAt: number
  startedAt: number | undefined
  /** For each member, the digest of the Commit that its Lease names. */
  leased: Record<PeerId, Digest>
  /** The last signed renewal: its number, the time since Started, and the totals of the members. */
  renewNumber: number
  elapsedMs: number
  unitMs: Record<PeerId, number>
  /** For members in a paid grace period: their totals before it. */
  unitMsBeforeGrace?: Record<PeerId, number>
  /** The program's progress at the last renewal. */
  headway?: Headway
  /** The time from Started to the first renewal at which the program had reported a step. */
  firstStepMs?: number
  /**
   * Members lost after the start, with the cause and the local wall-clock time. `replaced` marks a live member that was
   * deliberately replaced.
   */
  lost?: Record<PeerId, { cause: EndCause; detail: string; at: number; replaced?: true }>
  /** The member to replace at the next checkpoint. */
  replacing?: Replacing | undefined
  /** With `needs.sync`: whether training has started, and the lines for the job's summary. */
  sync?: { started: boolean; notes: string[] }
  /** The latest Commit, kept if the attempt is fault-tolerant and so may be amended. */
  commit?: Commit
  /** The providers that were asked to be replacements, with one entry per Award. */
  recruits?: PeerId[]
  /** The layers by rank, if the attempt is split. */
  layers?: number[]
}

/** A pending replacement. It happens once the run's storage has more than `stored` changes. */
export interface Replacing {
  peer: PeerId
  stored: number
}

/** What a provider reported at the end of its lease, and the answer. Stored under `attempt/peer`. */
export interface EndedLease {
  attempt: number
  peer: PeerId
  end: LeaseEnd
  /** The interpreter signs it when it is sent. Absent if there was no receipt or it is disputed. */
  signature: Signed<ReceiptSignature> | undefined
  /** Why the receipt was not countersigned, or empty. */
  dispute: string
  /**
   * The receipt is not countersigned yet, because this peer has not heard that the attempt started. It asks the lead.
   * A paid receipt also waits for the wallet.
   */
  pending: boolean
}

/** A peer's failures in this job. `hard`: its preparation or runtime failed, so it is not asked again. */
export interface Exclusion {
  failures: number
  hard: boolean
}

/** Two providers, in ascending order. */
export type Pair = readonly [PeerId, PeerId]

/** A job as the journal restores it. */
export interface Job {
  job: JobId
  spec: JobSpec
  trace: string
  /** This peer's wall clock, like `endedAt`. */
  submittedAt: number
  endedAt: number | undefined
  /** Set until the job is offered, if it waits for other jobs. */
  waitsFor?: readonly AwaitedJob[]
  /** When that wait was over. */
  readyAt?: number
  state: JobState
  attempt: number
  /** Attempts that failed for a reason other than busy providers. At most `MAX_FAILED_ATTEMPTS`. */
  failures: number
  lastFailure: Outcome | undefined
  /**
   * With `minNodes`: how many attempts began after a loss, the last such loss, and whether another attempt follows now.
   */
  restarts?: number
  loss?: Outcome
  again?: boolean
  /** This peer's wall clock when the last attempt that had started was lost. */
  lostAt?: number
  /** The best progress of any lost attempt. `fruitless` counts consecutive restarts that did not improve on it. */
  headway?: Headway
  fruitless?: number
  /** Providers known to fit the job: they were in a plan, or refused only because they were busy. */
  fitting?: readonly PeerId[]
  /** The last attempt before the requirements were relaxed. Failures up to it no longer count. */
  relaxed?: number
  /** The Python version originally requested, if that requirement was dropped. */
  projectPython?: string
  /** Set once the job takes wheels in place of its conda environment. */
  lostConda?: true
  /** Why the job runs without its project's packages. */
  lostPackages?: string
  /** How many members the current attempt was planned with. Default: as many as the job asks for. */
  chosen?: number
  /** Set while the job is split, when `spec.needs` are those of each member. */
  unsplitNeeds?: Requirements
  stopAsked: boolean
  /** Why the job could not be paid any longer, if this node stopped it for that. */
  unpaid?: string
  /** How long the state `waiting` lasts, in ms. */
  waitMs: number
  excluded: Record<PeerId, Exclusion>
  /** Pairs of providers that could not connect to each other. */
  apart?: readonly Pair[]
  /** How many plans have expired without a confirmation. */
  replans: number
  plan: PlanRow[]
  /** Peers that got an Award in this attempt, the best first. */
  awards: PeerId[]
  /** The Commit of this attempt, as long as it may have to be repeated. */
  commit: Commit | undefined
  gangs: Record<number, Gang>
  /** The next free overlay index. Indices are never reused in a job. */
  nextIndex: number
  funnel: Funnel
  finish: Outcome | undefined
  result: Result | undefined
  ends: Record<string, EndedLease>
  outcome: Outcome | undefined
  /** The digest of the accepted result's log and outputs. Empty if there is none. */
  accepted: Digest
  missing: Output[]
  /** The job has ended, and its providers still have the missing files. */
  awaitsFiles?: true | undefined
}

/** The key of a peer's lease in `Job.ends`. */
export function endKey(attempt: number, peer: PeerId): string {
  return `${attempt}/${peer}`
}

/** The gang of the current attempt, if it is committed. */
export function gangOf(job: Job | undefined): Gang | undefined {
  return job?.gangs[job.attempt]
}

export function memberOf(gang: Gang | undefined, peer: PeerId | undefined): GangMember | undefined {
  return gang?.members.find((member) => member.peer === peer)
}

/** Compares digests, because jobs submitted by 0.3.0 end with a fallback that has no packages. */
export function keepsPackages(job: Job, next: Demands): boolean {
  return next.requirements?.sha256 === job.spec.requirements?.sha256
}

/** Applies the job's next fallback. Providers that failed to install the same packages stay excluded. */
export function relaxed(job: Job, { attempt, lostPackages }: { attempt: number; lostPackages?: string }): Job {
  const [next, ...otherwise] = job.spec.otherwise ?? []
  if (next === undefined) return job
  const { requirements: _, driverReason: _reason, otherwise: _otherwise, ...spec } = job.spec
  const { fitting: _fitting, ...rest } = job
  const losesConda = needsConda(spec.needs) && !needsConda(next.needs)
  return {
    ...rest,
    spec: { ...spec, ...next, ...(otherwise.length === 0 ? {} : { otherwise }) },
    relaxed: attempt,
    ...(lostPackages === undefined ? {} : { lostPackages }),
    ...(losesConda ? { lostConda: true as const } : {}),
    ...(spec.needs.python === '' || needsConda(spec.needs)
      ? {}
      : { projectPython: job.projectPython ?? spec.needs.python }),
    failures: 0,
    ...(keepsPackages(job, next) && !losesConda ? {} : { excluded: {}, lastFailure: undefined })
  }
}

/** When the job began to look for providers. */
export function queuedAt({
  readyAt,
  submittedAt
}: Pick<Job, 'submittedAt'> & { readyAt?: number | undefined }): number {
  return readyAt ?? submittedAt
}
