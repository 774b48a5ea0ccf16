/** A job as its requester stores it. */
import { needsConda } from '../fit/features.ts'
import type { Funnel } from '../market/funnel.ts'
import type { Link } from '../market/links.ts'
import type { RunTime } from '../market/run-time.ts'
import type { Relation } from '../contacts.ts'
import type { AwaitedJob, Concessions, Demands, JobSpec } from '../job-spec.ts'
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
  Versions,
  Reason
} from '../messages/messages.ts'
import type { JobState } from './job-states.ts'
import type { Payment } from '../messages/payment.ts'
import type { Channel } from '../payment/channel.ts'
import { isOriginal } from '../messages/roster.ts'

/**
 * A provider in a plan. Roles: a `member` is selected and gets an Award (a request to reserve its units), a `spare`
 * gets an Award in case a member fails, and a `reserve` is kept for a later attempt.
 */
export interface PlanRow {
  peer: PeerId
  /** The pool that this provider belongs to. */
  pool?: PeerId
  name: string
  region: string
  role: 'member' | 'spare' | 'reserve'
  /**
   * The provider's relation to this node (own, friend or stranger) at planning time. Absent if it was not
   * recorded.
   */
  relation?: Relation
  /** Set in a private network. Texts then call a `stranger` a member. */
  isNetworkMember?: true
  /** Set if the job runs in place, and this provider cannot mount its paths. */
  lacksPaths?: true
  /** Set if the members should see one directory, and this provider cannot mount it. */
  lacksSharing?: true
  /** The image that the provider had attested at planning time. */
  attestedImage?: string
  units: UnitId[]
  model: string
  priceMicroPerGpuHour: number
  /** Absent: the price is in credits. */
  payment?: Payment
  /** With `payment`: the most that may be spent at this provider, and which limit sets that amount. */
  allowance?: Allowance
  /** With a payment channel: the approximate initial deposit. 0 if an earlier deposit suffices. */
  depositMicro?: number
  /** With `payment`: the grace period, if the job asks for one. */
  graceMs?: number
  /**
   * Without `payment`: how long the job survives on this provider while the requester is offline. Absent: for its whole
   * term.
   */
  survivesAbsenceMs?: number
  /**
   * With `payment`: the run time that the attempt pays for in advance (`Terms.advanceMs`), and the job's cost limit.
   */
  advanceMs?: number
  maxCostMicro?: number
  /** Set if the lease ends after this long without its requester, even if some of its advance payment is left. */
  maxUnsignedMs?: number
  startWaitMs: number
  /** How many bytes of the job's image the provider has to download. Absent if it has the whole image. */
  imageBytes?: number
  /** The job's volumes on this provider. A volume of size 0 starts empty. */
  volumes?: Array<{ name: string; isDefault: boolean; sizeBytes: number }>
  transferMs: number
  /** How much longer the transfer would take without the provider's upload cache. */
  savedTransferMs?: number
  /** The time to upload the job's datasets to this provider. Absent if there are none, or if they come from a hub. */
  dataMs?: number
  completionMs: number
  /** The program's estimated run time on this provider. Absent if there is no estimate. */
  expected?: RunTime
  versions: Versions
  /** How long ago the provider failed one of this peer's jobs. Absent if it has not recently. */
  failedAgoMs?: number
  /** Chosen for exploration, to measure its speed. */
  isTrial?: true
  /** Its worst measured link to the chosen providers, and the number of them with a measurement. */
  link?: Link & { peers: number }
  /** The number of model layers that it runs if the model is split. Such a plan has only members, ordered by rank. */
  layers?: number
}

/**
 * An amount that may be spent, in millionths. `by` names the limit that sets it: the monthly limit, the provider's
 * trust ceiling, or `deposits` if the rest of the monthly limit is deposited for other providers.
 */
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
  /** The longest part of the grace period that is billed. Set if the lease is renewed during its grace period. */
  billedGraceMs?: number
  /** Set if `Terms.advanceMs` applies to this lease. */
  advanceMs?: number
  /** Who introduced this requester to the member, and the credit granted, in ms of the reference GPU. */
  introduced?: { by: PeerId; unitMs: number }
  /** Its units' speed relative to the reference GPU (`reputation/worth.ts`). Absent if it was not recorded. */
  speed?: number
  /** For an added member: its rank, the time from Started to its Commit, and whether it has joined the program. */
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
  /** The latest attempt that wrote a newer ordinary checkpoint. */
  checkpointAttempt?: number
  /** Its running time, so that a program with no visible progress is not abandoned too early. */
  ranMs?: number
}

/** A committed attempt. All of them are kept, because receipts may arrive much later. */
export interface Gang {
  attempt: number
  members: GangMember[]
  /** The member that runs the Ray head node. */
  head: PeerId
  /** The lead. */
  driver: PeerId
  /** The members that sign lease renewals while the requester is offline, starting with the lead. */
  delegates: PeerId[]
  /** After a TermAsk, `termMs` is the longest term that any member may have. */
  terms: Terms
  /** The term that the members were last asked for, and the last that all of them have accepted. */
  termAsk?: { number: number; termMs: number; agreedMs: number; isSettled?: true }
  /** How long to wait for a silent lead. Set only for jobs that tolerate a long loss of contact (`outlastsSilence`). */
  maxSilenceMs?: number
  /** Set if the members should see one directory, but one of them cannot mount it. */
  hasSeparateCopies?: true
  /** This peer's wall-clock time when it sent the Commit, and when the attempt started. */
  committedAt: number
  startedAt: number | undefined
  /** For each member, the digest of the Commit that its Lease names. */
  leased: Record<PeerId, Digest>
  /** The last signed renewal: its number, the time since Started, and each member's total usage. */
  renewNumber: number
  elapsedMs: number
  unitMs: Record<PeerId, number>
  /** For members in a paid grace period: their total usage before it began. */
  unitMsBeforeGrace?: Record<PeerId, number>
  /** The program's progress at the last renewal. */
  headway?: Headway
  /** The time from Started to the first renewal at which the program had reported a step. */
  firstStepMs?: number
  /**
   * Members lost after the start, with the cause and the local wall-clock time. `replaced` marks a live member that was
   * deliberately replaced.
   */
  lost?: Record<PeerId, MemberLoss>
  /** The earlier stays of Ray workers that have joined again. */
  former?: FormerStay[]
  /** The member to replace at the next checkpoint. */
  replacing?: Replacing | undefined
  /** With `needs.sync`: whether training has started, and the lines for the job's summary. */
  sync?: { started: boolean; notes: string[] }
  /** The latest Commit, kept if the attempt is fault-tolerant and so may be amended. */
  commit?: Commit
  /** The providers that were asked to be replacements, with one entry per Award. */
  recruits?: PeerId[]
  /** The number of model layers per rank, if the attempt splits a model. */
  layers?: number[]
}

type MemberLoss = Reason & { cause: EndCause; at: number; replaced?: true }

/** A lease that is over. `unitMs` is its signed usage, and `formerEndKey` finds its end. */
export interface FormerStay {
  member: GangMember
  loss: MemberLoss
  unitMs: number
}

/** A pending replacement of the member `peer`. It happens once the run's storage has more than `stored` changes. */
export interface Replacing {
  peer: PeerId
  stored: number
}

/** A provider's LeaseEnd, and this requester's response to it. Stored under `attempt/peer`. */
export interface EndedLease {
  attempt: number
  peer: PeerId
  end: LeaseEnd
  /**
   * The countersignature on the receipt, which the interpreter signs when it is sent. Absent if there was no receipt or
   * it is disputed.
   */
  signature: Signed<ReceiptSignature> | undefined
  /** Why the receipt was not countersigned, or empty. */
  dispute: string
  /**
   * Whether the receipt is still waiting to be countersigned, because this peer has not learned that the attempt
   * started and is asking the lead. A paid receipt also waits for the wallet.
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
  /** When the wait for those jobs ended. */
  readyAt?: number
  state: JobState
  attempt: number
  /** Attempts that failed for a reason other than busy providers. At most `MAX_FAILED_ATTEMPTS`. */
  failures: number
  lastFailure: Outcome | undefined
  /** With `minNodes`: how many attempts began after a loss. */
  restarts?: number
  /** The loss that caused the last restart. */
  loss?: Outcome
  /** Whether another attempt follows the one that was just lost. */
  again?: boolean
  /** This peer's wall clock when the last attempt that had started was lost. */
  lostAt?: number
  /** The best progress of any lost attempt. `fruitless` counts consecutive restarts that did not improve on it. */
  headway?: Headway
  fruitless?: number
  /** Providers known to fit the job: they were in a plan, or refused only because they were busy. */
  fitting?: readonly PeerId[]
  /** The last search that found enough providers that fit, but were busy or closed. Only for `longWaitLeftMs`. */
  lastBusy?: { at: number; attempt: number }
  /** The last attempt before the requirements were relaxed. Failures up to it no longer count. */
  relaxed?: number
  /** The Python version originally requested, if that requirement was dropped. */
  projectPython?: string
  /** Set once the job falls back from its conda environment to wheels. */
  lostConda?: true
  /** Why the job runs without its project's packages. */
  lostPackages?: string
  /** Set once the job has switched to one of its `alternatives`. */
  concessions?: Concessions
  /** How many members the current attempt was planned with. Default: as many as the job asks for. */
  chosen?: number
  /** The original requirements while the job is split, because `spec.needs` then describes a single member. */
  unsplitNeeds?: Requirements
  stopAsked: boolean
  /** Why the job could no longer be paid for, if this node stopped it for that reason. */
  unpaid?: string
  unpaidCode?: string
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
  /** The Commit of this attempt, as long as it may have to be retransmitted. */
  commit: Commit | undefined
  gangs: Record<number, Gang>
  /** The next free overlay index. Indices are never reused in a job. */
  nextIndex: number
  /** Statistics of the last search for providers, including why they refused. */
  funnel: Funnel
  /** The outcome that is known before the Result arrives: from the lead's Finish, or from a loss. */
  finish: Outcome | undefined
  result: Result | undefined
  ends: Record<string, EndedLease>
  outcome: Outcome | undefined
  /** The digest of the accepted result's log and outputs. Empty if there is none. */
  accepted: Digest
  /** Outputs that have not been downloaded. */
  missing: Output[]
  /** The job has ended, and its providers still have the missing files. */
  awaitsFiles?: true | undefined
}

/** Whether the member has taken part in the program: from the start, or since it was added. */
export function hasJoined(member: GangMember): boolean {
  return isOriginal(member) || member.hasJoined === true
}

/** Whether the member's output and reports count. Those of a rank's replacement do not. */
export function isFullMember(gang: Gang | undefined, member: GangMember): boolean {
  return isOriginal(member) || gang?.commit?.maxNodes !== undefined
}

/** The key of a former stay in `Job.ends`. */
export function formerEndKey(attempt: number, { peer, epoch }: GangMember): string {
  return `${endKey(attempt, peer)}/${epoch}`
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

/** Whether a fallback installs the same packages. */
export function keepsPackages(job: Job, next: Demands): boolean {
  return next.requirements?.sha256 === job.spec.requirements?.sha256
}

/**
 * Applies the job's next fallback from `spec.otherwise`, the list of alternative requirements. Providers that failed to
 * install the same packages stay excluded.
 */
export function applyFallback(job: Job, { attempt, lostPackages }: { attempt: number; lostPackages?: string }): Job {
  const [next, ...otherwise] = job.spec.otherwise ?? []
  if (next === undefined) return job
  const { requirements: _, driverReason: _reason, otherwise: _otherwise, ...spec } = job.spec
  const { fitting: _fitting, ...rest } = job
  // An alternative is only for a job that nobody fits, and these providers fit the looser requirements too.
  const keepsFitting = spec.alternatives !== undefined && keepsPackages(job, next)
  const losesConda = needsConda(spec.needs) && !needsConda(next.needs)
  return {
    ...(keepsFitting ? job : rest),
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

/** Switches to an entry of `spec.alternatives`. `lastFailure` stays: it explains the end if nobody fits that either. */
export function applyAlternative(job: Job, attempt: number, index: number): Job {
  const [alternative, ...alternatives] = job.spec.alternatives?.slice(index) ?? []
  if (alternative === undefined) return job
  const [next, ...otherwise] = alternative.choices
  const { requirements: _, driverReason: _reason, ...spec } = job.spec
  const { fitting: _fitting, lostConda: _conda, ...rest } = job
  return {
    ...rest,
    spec: { ...spec, ...next, otherwise, alternatives },
    relaxed: attempt,
    concessions: alternative.concessions,
    failures: 0,
    excluded: {}
  }
}

/** The time limit of the current attempt. A provider's limit can make it shorter than the job's default. */
export function termOf(job: Job): number {
  const gang = gangOf(job)
  return gang?.termAsk?.agreedMs ?? gang?.terms.termMs ?? job.spec.needs.termMs
}

/** The job with this time limit, also in the forms that a later attempt may take. */
export function withTerm(job: Job, termMs: number): Job {
  const limited = <T extends Demands>(demands: T): T => ({ ...demands, needs: { ...demands.needs, termMs } })
  const { otherwise, alternatives } = job.spec
  const spec = limited(job.spec)
  if (otherwise !== undefined) spec.otherwise = otherwise.map(limited)
  if (alternatives !== undefined)
    spec.alternatives = alternatives.map(({ concessions, choices: [first, ...others] }) => ({
      concessions,
      choices: [limited(first), ...others.map(limited)]
    }))
  return { ...job, spec, ...(job.unsplitNeeds && { unsplitNeeds: { ...job.unsplitNeeds, termMs } }) }
}

/** When the job began to look for providers. */
export function queuedAt({
  readyAt,
  submittedAt
}: Pick<Job, 'submittedAt'> & { readyAt?: number | undefined }): number {
  return readyAt ?? submittedAt
}
