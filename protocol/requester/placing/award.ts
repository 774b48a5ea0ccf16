/**
 * Sends Awards to the providers in a plan. An Award asks a provider for a hold, a short reservation of its units, and
 * the provider responds with a grant. Grants are collected until there are enough for the whole gang (the members of
 * one attempt). Spares are extra providers that get an Award in case a member fails.
 */
import { comparePrices } from '../../fit/price.ts'
import { neighboursOf } from '../../fit/slots.ts'
import { ENDING_SOON_MS, GOSSIP_GRACE_MS, GRANT_GRACE_MS, PACKING_GRACE_MS } from '../../limits.ts'
import { backoffMs } from '../../market/backoff.ts'
import { bidFault } from '../../market/bid.ts'
import { isTie } from '../../market/ranker.ts'
import { sharedPython, versionGroups } from '../../fit/versions.ts'
import type { Award, JobId, LeaseGrant, PeerId, Refusal, Requirements, Signed } from '../../messages/messages.ts'
import { EndCause, RefusalCode } from '../../messages/messages.ts'
import { failAttempt, release, retryAttempt } from '../attempt.ts'
import { seeksCheapest } from './cheapest.ts'
import { commitGang, onCommitRefused } from './commit.ts'
import { winsTie } from './packing.ts'
import { type Job, memberOf, type PlanRow } from '../job.ts'
import { JobState } from '../job-states.ts'
import { chosenNodes, fewestNodes, restartsOf } from '../losses.ts'
import { outcomeOf, refusal } from '../../messages/make.ts'
import type { Transition } from '../transition.ts'
import { holdsStage, stageNeeds } from './split.ts'
import { payingNeeds, paymentMismatch } from '../payment/allowance.ts'
import { isSamePayment } from '../../payment/money.ts'
import { waitLeftMs } from '../waiting.ts'
import { wouldHoldField } from '../limits/gpus-in-use.ts'
import { memberNeeds } from '../../fit/total.ts'

/** Refusals of an Award that are due to contention, not to a faulty provider. */
const BUSY_CODES: readonly RefusalCode[] = [RefusalCode.busy, RefusalCode.preempted, RefusalCode.superseded]

/** Journals which providers get an Award, then sends it. */
export function sendAwards(transition: Transition, id: JobId): void {
  const rows = transition.job(id).plan.filter((row) => row.role !== 'reserve')
  transition.record({
    type: 'requester/awarded',
    job: id,
    attempt: transition.job(id).attempt,
    peers: rows.map((row) => row.peer)
  })
  const job = transition.job(id)
  transition.emit(job, 'job:awarded', { peers: job.awards })
  for (const row of rows) transition.send(row.peer, awardOf(transition, job, row))
  transition.scheduleRepeat(id)
}

/** Sends the Award again to providers that have not answered. */
export function repeatAwards(transition: Transition, job: Job): void {
  const { grants, refused } = transition.live(job.job)
  for (const row of job.plan) {
    if (job.awards.includes(row.peer) && grants[row.peer] === undefined && refused[row.peer] === undefined) {
      transition.send(row.peer, awardOf(transition, job, row))
    }
  }
  transition.scheduleRepeat(job.job)
}

/** Handles a provider's grant of a hold. A hold that is no longer needed is released at once. */
export function onGrant(transition: Transition, message: Signed<LeaseGrant>): void {
  const { body: grant, from } = message
  const job = transition.state.jobs[grant.job]
  if (job === undefined || grant.requester !== transition.context.self) return
  if (job.attempt !== grant.attempt || job.state !== JobState.awarding || !job.awards.includes(from)) {
    if (memberOf(job.gangs[grant.attempt], from) === undefined) release(transition, grant, [from], EndCause.released)
    return
  }
  if (transition.live(job.job).grants[from] !== undefined) return
  const fault = grantFault(transition, job, grant, from)
  if (fault !== undefined) {
    release(transition, grant, [from], EndCause.released)
    return noteRefusal(transition, job, from, fault)
  }
  transition.note(job.job, 'grants', from, message)
  transition.emit(job, 'job:granted', { peer: from, epoch: grant.epoch, units: grant.units.map((unit) => unit.unit) })
  commitWhenReady(transition, job, false)
}

/** Handles a refused Award, or a hold that another gang preempted before the Commit. */
export function onAwardRefused(transition: Transition, message: Signed<Refusal>): void {
  const { body: refusal, from } = message
  const job = transition.state.jobs[refusal.job]
  if (job?.attempt !== refusal.attempt || !job.awards.includes(from)) return
  if (job.state === JobState.awarding) noteRefusal(transition, job, from, refusal.code, refusal)
  else onCommitRefused(transition, message)
}

/** No stream could be opened to the provider. This counts as a refusal. */
export function onAwardUnreachable(transition: Transition, job: Job, peer: PeerId): void {
  if (job.awards.includes(peer)) noteRefusal(transition, job, peer, RefusalCode.unknown)
}

/** The short wait for better ranked providers is over. */
export function onGrantsGrace(transition: Transition, job: Job): void {
  commitWhenReady(transition, job, true)
}

/** Too few grants arrived within half the hold's TTL. After a loss, a smaller gang may be committed. */
export function onAwardTimeout(transition: Transition, job: Job): void {
  const { grants, refused: refusals } = transition.live(job.job)
  for (let nodes = chosenNodes(job); nodes >= fewestNodes(job); nodes--) {
    const group = bestCompatibleGroup(rankedGrants(transition, job), nodes, job.spec.needs)
    if (group !== undefined) return commitGang(transition, job.job, group)
  }
  const silent = job.awards.filter((peer) => grants[peer] === undefined && refusals[peer] === undefined)
  const detail = `${Object.keys(grants).length} of ${chosenNodes(job)} holds granted, ${silent.length} did not answer the award`
  fail(transition, job, [...silent, ...Object.keys(refusals)], outcomeOf(EndCause.noProvider, detail), true)
}

/** The delay before asking for new bids: long enough for another job to commit and release its spares. */
const REBID_MS = 300

function commitWhenReady(transition: Transition, job: Job, graceOver: boolean): void {
  const { grants, refused: refusals } = transition.live(job.job)
  const remaining = job.awards.filter((peer) => refusals[peer] === undefined).length
  const nodes = Math.max(fewestNodes(job), Math.min(chosenNodes(job), remaining))
  const group = bestCompatibleGroup(rankedGrants(transition, job), nodes, job.spec.needs)
  if (group === undefined) return
  const worst = group.at(-1)?.from ?? ''
  const isAwaited = (peer: PeerId): boolean => grants[peer] === undefined && refusals[peer] === undefined
  // Do not choose a more expensive spare just because a member is slow to respond. The Award timeout ends this wait.
  if (
    job.awards
      .filter(isAwaited)
      .some((peer) => group.some(({ from }) => isMoreExpensiveSpare(transition, job, from, peer)))
  )
    return
  const awaitedAhead = job.awards.slice(0, job.awards.indexOf(worst)).filter(isAwaited)
  const awaitsTieWinner = awaitedAhead.some((peer) => winsTie(transition, job, peer, worst))
  const awaitsBetterGrant = group.some(({ body }) => neighboursOf(body.units) > 0)
    ? job.awards.some(isAwaited)
    : awaitsTieWinner || awaitedAhead.some((peer) => isBetter(job, peer, worst))
  const usualGraceMs = awaitsTieWinner ? PACKING_GRACE_MS : GRANT_GRACE_MS
  const graceMs = hasPreferredMembers(job) ? GOSSIP_GRACE_MS : usualGraceMs
  if (awaitsBetterGrant && !graceOver) return transition.timer(graceMs, job.job, 'grants')
  const hasChoice = job.attempt === 1 && job.plan.length > nodes && mayWait(transition, job)
  if (!hasChoice || group.every((grant) => newNeighbours(job, grant) === 0))
    return commitGang(transition, job.job, group)
  // Other jobs have holds at the spares too. Fresh bids will show where those jobs were placed.
  release(transition, job, job.awards, EndCause.released)
  const waitMs = REBID_MS + transition.at.rng.below(REBID_MS)
  retryAttempt(transition, job.job, { failure: undefined, counted: false, waitMs, funnel: job.funnel })
}

/** Whether `spare` costs more than the planned `member`. Credits count only for a job that prefers a low cost. */
function isMoreExpensiveSpare(transition: Transition, job: Job, spare: PeerId, member: PeerId): boolean {
  const [a, b] = [spare, member].map((peer) => job.plan.find((row) => row.peer === peer))
  if (a?.role !== 'spare' || b?.role !== 'member') return false
  return (a.payment !== undefined || seeksCheapest(transition, job)) && comparePrices(a, b) > 0
}

/** Whether the plan prefers its members for reasons beyond their bids: stored checkpoints, or better links. */
function hasPreferredMembers(job: Job): boolean {
  return restartsOf(job) > 0 || job.plan.some(({ link }) => link !== undefined)
}

/** Whether `first` is so much better than the lower-ranked `second` that its grant is worth waiting for. */
function isBetter(job: Job, first: PeerId, second: PeerId): boolean {
  const [a, b] = [first, second].map((peer) => job.plan.find((row) => row.peer === peer))
  if (hasPreferredMembers(job) || a === undefined || b === undefined) return true
  return a.isTrial === true || a.failedAgoMs !== b.failedAgoMs || !isTie(a, b)
}

/**
 * Grants that were not refused later, in rank order. Jobs that are placed at the same time all see the same idle
 * machine, so a provider that has taken more jobs since its bid is ranked after the spares.
 */
function rankedGrants(transition: Transition, job: Job): Array<Signed<LeaseGrant>> {
  const { grants, refused: refusals } = transition.live(job.job)
  return job.awards
    .flatMap((peer) => (grants[peer] === undefined || refusals[peer] !== undefined ? [] : [grants[peer]]))
    .sort((a, b) => newNeighbours(job, a) - newNeighbours(job, b))
}

/** How many jobs were added to a provider's shared unit between its bid and its grant. */
function newNeighbours(job: Job, { from, body }: Signed<LeaseGrant>): number {
  const offered = job.plan.find(({ peer }) => peer === from)?.units ?? []
  return Math.max(0, neighboursOf(body.units) - neighboursOf(offered.map((unit) => ({ unit }))))
}

/** The best `nodes` grants with compatible versions, in rank order. */
function bestCompatibleGroup(
  ranked: Array<Signed<LeaseGrant>>,
  nodes: number,
  needs: Requirements
): Array<Signed<LeaseGrant>> | undefined {
  const groups = versionGroups(ranked, ({ body }) => body.versions, needs).flat()
  return groups.find((group) => group.length >= nodes)?.slice(0, nodes)
}

function noteRefusal(
  transition: Transition,
  job: Job,
  peer: PeerId,
  code: RefusalCode,
  answer = refusal('award', job, { code, final: false })
): void {
  transition.note(job.job, 'refused', peer, answer)
  transition.emit(job, 'job:refused', { peer, of: 'award', code, retryAfterMs: answer.retryAfterMs })
  const refusals = transition.live(job.job).refused
  const remaining = job.awards.filter((one) => refusals[one] === undefined)
  if (remaining.length >= fewestNodes(job)) return commitWhenReady(transition, job, false)
  const codes = Object.values(refusals).map((one) => one.code)
  const counted = codes.some((one) => !BUSY_CODES.includes(one)) || !mayWait(transition, job)
  // A provider reports a failed start at once, and ends the lease only after its cleanup. Until then it bids with its
  // other units and refuses the Award, which must not hide why the start failed.
  if (job.lastFailure?.cause === EndCause.notStarted && code === RefusalCode.busy && answer.field === 'attempt') {
    release(transition, job, job.awards, EndCause.released)
    const waitMs = ENDING_SOON_MS + backoffMs(job.failures, transition.at.rng)
    return retryAttempt(transition, job.job, { failure: undefined, counted, waitMs, funnel: job.funnel })
  }
  const detail = `${Object.keys(refusals).length} of ${job.awards.length} awarded providers refused (${codes.join(', ')})`
  fail(transition, job, Object.keys(refusals), outcomeOf(EndCause.noProvider, detail), counted)
}

function fail(
  transition: Transition,
  job: Job,
  blamedPeers: PeerId[],
  outcome: ReturnType<typeof outcomeOf>,
  counted: boolean
): void {
  failAttempt(transition, job.job, { outcome, soft: blamedPeers, hard: [], counted, settled: true })
}

/**
 * Whether the job may still wait for busy providers. If so, losing them to another gang does not count as a failed
 * attempt.
 */
function mayWait(transition: Transition, job: Job): boolean {
  return waitLeftMs(transition, job) > 0
}

export function grantFault(transition: Transition, job: Job, grant: LeaseGrant, from: PeerId): RefusalCode | undefined {
  const row = job.plan.find((one) => one.peer === from)
  if (row === undefined) return RefusalCode.unknown
  if (grant.priceMicroPerGpuHour > row.priceMicroPerGpuHour) return RefusalCode.price
  const lacksPayee = grant.payment?.chain !== undefined && grant.payee === undefined
  if (!isSamePayment(grant.payment, row.payment) || lacksPayee) return RefusalCode.price
  if (job.spec.needs.totalGpus !== undefined && grant.units.length !== row.units.length) return RefusalCode.gpuCount
  if (!holdsStage(job, row, grant)) return RefusalCode.gpuMemory
  return bidFault(job.spec.needs, grant) ?? paymentMismatch(transition, job, from, grant)?.code
}

export function awardOf(transition: Transition, job: Job, row: PlanRow): Award {
  const { name, archive, groupList } = job.spec
  const needs = memberNeeds(payingNeeds(transition, job), row.units.length, job.plan.length)
  const { payment } = row
  const { wallet } = transition.state
  const { job: id, attempt, trace } = job
  const python =
    needs.python ||
    sharedPython(
      job.plan.map(({ versions }) => versions),
      needs
    )
  return {
    type: 'award',
    job: id,
    attempt,
    name,
    needs: { ...needs, python, ...stageNeeds(job, row) },
    priceMicroPerGpuHour: row.priceMicroPerGpuHour,
    ...(payment && { payment }),
    ...(payment?.chain !== undefined && wallet && { payer: wallet.address }),
    archive,
    ...(groupList !== undefined && { groupList }),
    ...wouldHoldField(transition, job),
    trace
  }
}
