/** A running job: its start, heartbeats and lease renewals. Fields call the lead `driver`. */
import { refusal } from '../../messages/make.ts'
import { noteContention } from './contention.ts'
import { WATCH_EVERY_MS } from '../../limits.ts'
import type { Heartbeat, JobId, LeaseRenew, PeerId, RenewAsk, Signed, Started } from '../../messages/messages.ts'
import { EndCause, RefusalCode } from '../../messages/messages.ts'
import { outcomeFields, release } from '../attempt.ts'
import { releaseIfLost } from './recovery.ts'
import { headwayOf, isFurther, noteCheckpoint } from '../headway.ts'
import { type Gang, type GangMember, gangOf, type Headway, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import { replaceIfStored } from './replace.ts'
import { seekFasterProvider } from './slow-member.ts'
import { elapsedMs } from '../phases.ts'
import { noteStart, signPending, sinceCommitMs, memberTimeMs } from './receipts.ts'
import type { Transition } from '../transition.ts'
import { hasNewLead, presentMembers } from './amendment.ts'
import { accountOf, isActive, isPaid, openLeases } from '../payment/accounts.ts'
import { payRenewal } from './paying.ts'
import { isOriginal } from '../../messages/roster.ts'
import { renewGrace } from './paid-grace.ts'
import { noteLink } from './outage.ts'
import { noteDemand } from './workers.ts'

/** States in which the current attempt's leases may be running, so RenewAsks are answered. */
const WORKING_STATES: readonly JobState[] = [
  JobState.committing,
  JobState.forming,
  JobState.running,
  JobState.finishing
]

/** An advance payment takes effect with the first renewal, so that renewal is sent after only this delay. */
const CONFIRM_ADVANCE_MS = 1_000

/**
 * The lead reports that all members are ready and the program is starting. The message must contain the leases of all
 * members.
 */
export function onStarted(transition: Transition, message: Signed<Started>): void {
  const { body: started, from } = message
  const job = transition.state.jobs[started.job]
  const gang = job?.gangs[started.attempt]
  if (job === undefined || gang?.driver !== from || !hasAllLeases(gang, started)) return
  const isExpected =
    job.attempt === started.attempt && (job.state === JobState.committing || job.state === JobState.forming)
  if (!isExpected) noteStart(transition, job, gang)
  if (job.attempt !== started.attempt) return
  const { epoch = 0 } = memberOf(gang, from) ?? {}
  const { job: id, attempt } = job
  if (WORKING_STATES.includes(job.state))
    transition.send(from, { type: 'heartbeat', job: id, attempt, epoch, count: 0 })
  if (!isExpected) return
  transition.record({ type: 'requester/started', job: job.job, attempt: job.attempt, at: transition.at.wallMs })
  transition.setClock(job.job, 0)
  transition.emit(job, 'job:started', {
    driver: gang.driver,
    head: gang.head,
    peers: gang.members.map((member) => member.peer)
  })
  // `holdMs` is how long a failed program's sandbox is kept for debugging. This lead forbids attaching,
  // so it will not keep the sandbox.
  if (gang.terms.holdMs && !started.holdMs) transition.emit(job, 'job:not-held', { peer: gang.driver })
  beginRunning(transition, job.job)
  signPending(transition, job, job.attempt)
}

/**
 * Starts following the log, monitoring the members and renewing their leases. Called on Started and after a node
 * restart.
 */
export function beginRunning(transition: Transition, id: JobId): void {
  const job = transition.job(id)
  const gang = gangOf(job)
  if (gang === undefined) return
  const peers = gang.members.map((member) => member.peer)
  transition.markHeard(id, peers, { watchedMonoMs: transition.at.monoMs })
  if (!hasNewLead(gang))
    transition.effects.push({ type: 'followLogs', job: id, attempt: job.attempt, from: gang.driver })
  transition.timer(WATCH_EVERY_MS, id, 'watch')
  transition.timer(gang.terms.advanceMs === undefined ? gang.terms.renewEveryMs : CONFIRM_ADVANCE_MS, id, 'renew')
  transition.startPhaseTimer(id)
}

/**
 * Handles a member's heartbeat. A member that is still running an ended attempt gets another Release, because the first
 * may have been lost.
 */
export function onHeartbeat(transition: Transition, message: Signed<Heartbeat>): void {
  const { body: beat, from } = message
  if (from === transition.context.self && transition.state.jobs[beat.job] === undefined) return
  const job = transition.state.jobs[beat.job]
  const member = memberOf(job?.gangs[beat.attempt], from)
  if (job === undefined || member === undefined) return
  if (job.attempt !== beat.attempt || job.state === JobState.ended || job.state === JobState.waiting) {
    return release(transition, beat, [from], job.outcome?.cause ?? EndCause.released)
  }
  const gang = gangOf(job)
  const { monoMs } = transition.at
  const line = from === gang?.driver && beat.preparing
  if (line && line !== transition.live(job.job).preparing?.line) transition.emit(job, 'job:preparing', { line })
  // The lead reports in `held` that it keeps a failed program's sandbox for inspection. Cap that at the time that the
  // job requested, whatever the lead reports.
  const holdMs = from === gang?.driver && job.state === JobState.running ? (gang.terms.holdMs ?? 0) : 0
  const inspection = beat.held &&
    holdMs > 0 && { outcome: beat.held.outcome, untilAt: transition.at.wallMs + Math.min(beat.held.leftMs, holdMs) }
  if (inspection && transition.live(job.job).inspection === undefined)
    transition.emit(job, 'job:held', { ...outcomeFields(inspection.outcome), untilAt: inspection.untilAt })
  const stored = from === gang?.head && beat.stored ? { stored: beat.stored } : {}
  const storedBefore = headwayOf(transition, job).stored
  transition.markHeard(job.job, [from], {
    ...stored,
    ...(line && { preparing: { line, monoMs } }),
    ...(inspection && { inspection }),
    ...(beat.hearsLead === true && from !== gang?.driver ? { leadSeenMonoMs: monoMs } : {})
  })
  noteLeaving(transition, job, message)
  noteCheckpoint(transition, job, beat.checkpointAttempt)
  if (gang === undefined || releaseIfLost(transition, job, gang, from)) return
  noteLink(transition, job, gang, message)
  noteDemand(transition, job, gang, message)
  noteContention(transition, job, gang, message)
  if (gang.replacing !== undefined) return replaceIfStored(transition, job, gang)
  if (headwayOf(transition, job).stored > storedBefore) seekFasterProvider(transition, job, gang)
}

/** Deadlines this close count as the same one, since network latency shifts each heartbeat's countdown. */
const DEADLINE_TOLERANCE_MS = 10_000

/** Records the deadline by which the job should migrate off a provider. */
function noteLeaving(transition: Transition, job: Job, { from, body: { leavingMs } }: Signed<Heartbeat>): void {
  const { [from]: previousDeadline, ...others } = transition.live(job.job).leaving
  const { wallMs } = transition.at
  const untilAt = leavingMs === undefined ? undefined : wallMs + leavingMs
  const isAlreadyPastDeadline = leavingMs === 0 && previousDeadline !== undefined && previousDeadline <= wallMs
  if (
    previousDeadline === untilAt ||
    isAlreadyPastDeadline ||
    Math.abs((previousDeadline ?? -Infinity) - (untilAt ?? Infinity)) < DEADLINE_TOLERANCE_MS
  )
    return
  if (previousDeadline === undefined) transition.emit(job, 'job:unwelcome', { peer: from, untilAt })
  transition.updateLive(job.job, { leaving: untilAt === undefined ? others : { ...others, [from]: untilAt } })
}

/** Signs the total usage of every lease that has not ended and whose member is not lost. */
export function renewLeases(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running) return
  const elapsed = elapsedMs(transition.state, job.job, transition.at.monoMs)
  const renewable = presentMembers(job, gang).filter(isAutoRenewed)
  const unitMs = Object.fromEntries(
    renewable.map((member) => [member.peer, member.units.length * memberTimeMs(member, elapsed)])
  )
  if (job.spec.maxCostMicro === undefined) signRenewals(transition, job, gang, elapsed, unitMs)
  else signOneByOne(transition, job.job, elapsed, unitMs)
  transition.timer(gang.terms.renewEveryMs, job.job, 'renew')
}

/**
 * Signs one renewal at a time. A job's cost is computed from its journaled renewals, so each must be recorded before
 * the next is checked.
 */
function signOneByOne(transition: Transition, id: JobId, elapsed: number, totals: Record<PeerId, number>): void {
  for (const [peer, total] of Object.entries(totals)) {
    const job = transition.job(id)
    const gang = gangOf(job)
    if (gang !== undefined) signRenewals(transition, job, gang, elapsed, { [peer]: total })
  }
}

/**
 * Whether a lease is renewed without a RenewAsk. A paid replacement's lease is not: only the replacement knows when it
 * started, and a voucher that overpaid for its preparation could not be revoked.
 */
function isAutoRenewed(member: GangMember): boolean {
  return isOriginal(member) || !isPaid(member)
}

/**
 * Handles a member's request for an overdue renewal. Signs for the usage that it claims, but at most for what its
 * receipt could claim.
 */
export function onRenewAsk(transition: Transition, message: Signed<RenewAsk>): void {
  const { body: request, from } = message
  const job = transition.state.jobs[request.job]
  const gang = job?.gangs[request.attempt]
  const member = memberOf(gang, from)
  if (job === undefined || gang === undefined || member?.epoch !== request.epoch)
    return refuseRenewal(transition, message)
  if (request.inGrace === true && isPaid(member)) return renewGrace(transition, { job, gang, member }, request.unitMs)
  if (job.attempt !== request.attempt || !WORKING_STATES.includes(job.state)) {
    if (job.state === JobState.withdrawing || job.state === JobState.salvaging || job.state === JobState.fetching)
      return
    return release(transition, request, [from], job.outcome?.cause ?? EndCause.released)
  }
  if (releaseIfLost(transition, job, gang, from)) return
  const elapsed = clockAfterSleep(transition, job, gang)
  const maxUnitMs =
    gang.startedAt === undefined
      ? 0
      : member.units.length * memberTimeMs(member, Math.max(elapsed, sinceCommitMs(gang, transition.at.wallMs)))
  const total = Math.min(request.unitMs, maxUnitMs)
  const signed = gang.unitMs[from] ?? 0
  transition.markHeard(job.job, [from])
  const previousClaim = transition.live(job.job).asks[from] ?? 0
  const isRepeat = request.unitMs <= previousClaim || total <= signed
  transition.note(job.job, 'asks', from, Math.max(previousClaim, request.unitMs))
  if (isRepeat && gang.renewNumber > 0) {
    const { voucher } = accountOf(transition.state, member.channel) ?? {}
    const renewal = { number: gang.renewNumber, unitMs: signed, ...(voucher && { voucher }) }
    return sendRenewal(transition, gang, job.job, from, renewal)
  }
  signRenewals(transition, job, gang, Math.max(gang.elapsedMs, gang.startedAt === undefined ? 0 : elapsed), {
    [from]: total
  })
}

/** Renews paid leases that became overdue after a restart, while the limits and the wallet were still loading. */
export function renewOverdue(transition: Transition): void {
  for (const { job, gang, member } of openLeases(transition.state).filter(isActive)) {
    const signedMs = (gangOf(transition.job(job.job))?.unitMs[member.peer] ?? 0) / member.units.length
    const unsignedMs = memberTimeMs(member, elapsedMs(transition.state, job.job, transition.at.monoMs)) - signedMs
    if (isAutoRenewed(member) && unsignedMs > gang.terms.renewEveryMs) renewLeases(transition, transition.job(job.job))
  }
}

function signRenewals(
  transition: Transition,
  job: Job,
  gang: Gang,
  elapsed: number,
  totals: Record<PeerId, number>
): void {
  const number = gang.renewNumber + 1
  const renewals = Object.entries(totals).flatMap(([peer, total]) => {
    const member = memberOf(gang, peer)
    const paid = member !== undefined && isPaid(member) ? payRenewal(transition, { job, gang, member }, total) : {}
    return paid === undefined ? [] : { peer, total, paid }
  })
  const unitMs = Object.fromEntries(renewals.map(({ peer, total }) => [peer, total]))
  transition.record({
    type: 'requester/renewed',
    job: job.job,
    attempt: gang.attempt,
    number,
    elapsedMs: elapsed,
    unitMs,
    ...newHeadway(transition, job, gang)
  })
  for (const { peer, total, paid } of renewals)
    sendRenewal(transition, gang, job.job, peer, { number, unitMs: total, ...paid })
}

/** Progress that is not journaled yet, and must survive a restart of this node. */
function newHeadway(transition: Transition, job: Job, gang: Gang): { headway?: Headway } {
  if (job.spec.needs.minNodes < 1 || gang.attempt !== job.attempt) return {}
  const headway = headwayOf(transition, job)
  return isFurther(headway, gang.headway) ? { headway } : {}
}

function sendRenewal(
  transition: Transition,
  gang: Gang,
  job: JobId,
  peer: PeerId,
  renewal: Pick<LeaseRenew, 'number' | 'unitMs' | 'voucher'>
): void {
  const { epoch = 0 } = memberOf(gang, peer) ?? {}
  transition.send(peer, { type: 'leaseRenew', job, attempt: gang.attempt, epoch, ...renewal })
}

/**
 * The time since Started. The monotonic clock pauses while the host is suspended, so the job's clock catches up with
 * the wall clock if that is ahead.
 */
function clockAfterSleep(transition: Transition, { job }: Job, { startedAt }: Gang): number {
  const { monoMs, wallMs } = transition.at
  const monoElapsedMs = elapsedMs(transition.state, job, monoMs)
  const wallElapsedMs = startedAt === undefined ? 0 : wallMs - startedAt
  if (wallElapsedMs <= monoElapsedMs) return monoElapsedMs
  transition.setClock(job, wallElapsedMs)
  return wallElapsedMs
}

function refuseRenewal(transition: Transition, { from, body }: Signed<RenewAsk>): void {
  const code = transition.state.jobs[body.job] === undefined ? RefusalCode.unknown : RefusalCode.notMember
  transition.send(from, refusal('renewAsk', body, { code, field: 'job', asked: body.job }))
}

function hasAllLeases(gang: Gang, started: Started): boolean {
  const leaseByPeer = new Map(started.leases.map((lease) => [lease.from, lease.body]))
  return gang.members.filter(isOriginal).every(({ peer, epoch }) => {
    const lease = leaseByPeer.get(peer)
    return lease?.epoch === epoch && lease.attempt === gang.attempt && lease.job === started.job
  })
}
