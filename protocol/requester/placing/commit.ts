/**
 * Sends the Commit, which turns the holds (short reservations of units) of all members into leases. A grant is a
 * provider's signed confirmation of its hold.
 */
import { canAllShare } from '../../fit/features.ts'
import { longestStartMs, MESSAGE_TTL_MS, PREPARING_FRESH_MS, WATCH_EVERY_MS } from '../../limits.ts'
import type {
  Commit,
  JobId,
  Lease,
  LeaseGrant,
  PeerId,
  Refusal,
  Requirements,
  Signed
} from '../../messages/messages.ts'
import { EndCause } from '../../messages/messages.ts'
import { failAttempt, release } from '../attempt.ts'
import { introducerOf } from '../introductions.ts'
import { type Gang, type GangMember, gangOf, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import { lastStarted, storageHolders } from '../losses.ts'
import { termsFor } from '../options.ts'
import { outcomeOf } from '../../messages/make.ts'
import { speedOfUnits } from '../../reputation/worth.ts'
import type { Introducing } from '../state.ts'
import { leaveQueues } from '../queues.ts'
import type { Transition } from '../transition.ts'
import { survivesLosses, addsWorkers } from '../../messages/roster.ts'
import { absenceTerms, maxSilenceField, outageTerms } from './absence.ts'
import { isSplit } from '../split.ts'
import { gpuMib } from '../../fit/split.ts'
import { isPaid } from '../payment/accounts.ts'
import { limitMismatch, paymentMismatch } from '../payment/allowance.ts'
import { openChannels, paymentOf } from '../payment/deposits.ts'
import { billedGraceMs } from '../../fit/paid-grace.ts'
import { takesAdvance } from '../../fit/advance.ts'
import { advanceFor } from '../payment/max-cost.ts'
import { unpaidReason } from '../payment/obstacles.ts'
import { gpusByRank, memberNeeds, totalField } from '../../fit/total.ts'

/**
 * Commits to these grants, which are ordered best first. The best provider becomes the Ray head. The second one becomes
 * the lead (`driver` in messages), so that the loss of the head need not end the job. With `minNodes` the best one is
 * both: an attempt cannot continue without head or lead, and one member fails less often than two. For a
 * total of GPUs, the largest member comes first and is both.
 */
export function commitGang(transition: Transition, id: JobId, grants: Array<Signed<LeaseGrant>>): void {
  const uncommittedJob = transition.job(id)
  // Another job may have used up the budget since the grants were checked.
  const unpayable =
    grants.map(({ from, body }) => paymentMismatch(transition, uncommittedJob, from, body)).find(Boolean) ??
    limitMismatch(
      transition,
      uncommittedJob,
      grants.map(({ body }) => body)
    )
  if (unpayable !== undefined) {
    const outcome = outcomeOf(EndCause.noProvider, unpaidReason(unpayable.field))
    return failAttempt(transition, id, { outcome, soft: [], hard: [], counted: true, settled: true })
  }
  const commit = commitOf(transition, uncommittedJob, grants)
  if (grants.length > 1) commit.relayCommit = redactForRelays(transition, commit)
  transition.record({
    type: 'requester/committed',
    job: id,
    attempt: uncommittedJob.attempt,
    commit,
    gang: gangFrom(transition, commit, uncommittedJob.spec.needs, transition.live(id).introducing)
  })
  openChannels(transition, commit.members)
  const job = transition.job(id)
  const members = commit.members.map(({ peer, name, index, grant }) => ({ peer, name, index, epoch: grant.body.epoch }))
  transition.emit(job, 'job:committed', {
    members,
    head: commit.head,
    driver: commit.driver,
    ...splitFields(job, commit),
    ...(commit.totalGpus !== undefined && { totalGpus: commit.totalGpus, gpus: gpusByRank(commit) })
  })
  for (const member of commit.members) transition.send(member.peer, commit)
  release(
    transition,
    job,
    job.awards.filter((peer) => !members.some((member) => member.peer === peer)),
    EndCause.released
  )
  transition.scheduleRepeat(id)
}

/** The event fields with which the invariant checker verifies how a model is split across members (invariant I16). */
function splitFields({ spec }: Job, { split, members }: Commit): Record<string, unknown> {
  if (split === undefined) return {}
  return { split: spec.split, layers: split.layers, gpuMib: members.map(({ grant }) => gpuMib(grant.body.units)) }
}

/** Sends the Commit again to members without a lease. */
export function repeatCommit(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  for (const member of job.commit?.members ?? []) {
    if (job.commit !== undefined && gang?.leased[member.peer] === undefined) transition.send(member.peer, job.commit)
  }
  transition.scheduleRepeat(job.job)
}

/** Handles a member's Lease. The gang is complete once all members have sent a Lease for the same Commit. */
export function onLease(transition: Transition, message: Signed<Lease>): void {
  const { body: lease, from } = message
  const job = transition.state.jobs[lease.job]
  const gang = gangOf(job)
  if (job?.attempt !== lease.attempt || gang === undefined) return
  if (job.state === JobState.forming && from === gang.driver) transition.markHeard(job.job, [from])
  if (job.state !== JobState.committing) return
  const member = memberOf(gang, from)
  if (member?.epoch !== lease.epoch || gang.leased[from] !== undefined || lease.requester !== transition.context.self)
    return
  transition.record({ type: 'requester/leased', job: job.job, attempt: job.attempt, peer: from, commit: lease.commit })
  transition.emit(job, 'job:lease', { peer: from, epoch: lease.epoch })
  formWhenLeased(transition, job.job)
}

/** A refused Commit ends the attempt, because the job needs all members. */
export function onCommitRefused(transition: Transition, message: Signed<Refusal>): void {
  const { body: refusal, from } = message
  const job = transition.state.jobs[refusal.job]
  const gang = gangOf(job)
  if (job?.attempt !== refusal.attempt || gang === undefined) return
  if (job.state !== JobState.committing || !gang.members.some((member) => member.peer === from)) return
  if (gang.leased[from] !== undefined) return
  transition.emit(job, 'job:refused', { peer: from, of: refusal.of, code: refusal.code })
  const outcome = outcomeOf(EndCause.noProvider, `the commit was refused: ${refusal.code}`, from)
  failAttempt(transition, job.job, { outcome, soft: [from], hard: [], counted: true, settled: from === gang.driver })
}

/** Not all leases arrived in time. */
export function onCommitTimeout(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  const silent = gang?.members.map((member) => member.peer).filter((peer) => gang.leased[peer] === undefined) ?? []
  const outcome = outcomeOf(EndCause.noProvider, `${silent.length} members did not answer the commit`, silent[0])
  failAttempt(transition, job.job, { outcome, soft: silent, hard: [], counted: true, settled: false })
}

/** The gang did not start in time. The timeout is extended while a member is building an environment. */
export function onFormingTimeout(transition: Transition, job: Job): void {
  const { preparing, enteredMonoMs } = transition.live(job.job)
  const isPreparing = preparing !== undefined && transition.at.monoMs - preparing.monoMs < PREPARING_FRESH_MS
  if (isPreparing && transition.at.monoMs - enteredMonoMs < longestStartMs(job.spec))
    return transition.timer(PREPARING_FRESH_MS, job.job, 'phase')
  const outcome = outcomeOf(EndCause.notStarted, 'the gang did not start within its phase timeout')
  failAttempt(transition, job.job, { outcome, soft: [], hard: [], counted: true, settled: false })
}

function formWhenLeased(transition: Transition, id: JobId): void {
  const job = transition.job(id)
  const { leased = {}, members = [] } = gangOf(job) ?? {}
  if (Object.keys(leased).length < members.length) return
  if (new Set(Object.values(leased)).size > 1) {
    const outcome = outcomeOf(EndCause.notStarted, 'the leases name different commits')
    return failAttempt(transition, id, { outcome, soft: [], hard: [], counted: true, settled: false })
  }
  transition.record({ type: 'requester/formed', job: id, attempt: job.attempt })
  transition.emit(job, 'job:leased', { peers: Object.keys(leased) })
  leaveQueues(transition, job, Object.keys(leased))
  if (lastStarted(job) === 0) return
  transition.markHeard(id, Object.keys(leased), { watchedMonoMs: transition.at.monoMs })
  transition.timer(WATCH_EVERY_MS, id, 'watch')
}

function commitOf(transition: Transition, job: Job, grants: Array<Signed<LeaseGrant>>): Commit {
  const rows = new Map(job.plan.map((row) => [row.peer, row]))
  const members = grants.map((grant, position) => ({
    peer: grant.from,
    index: job.nextIndex + position,
    name: rows.get(grant.from)?.name ?? '',
    addrs: grant.body.addrs,
    grant
  }))
  const peers = members.map((member) => member.peer)
  const head = peers[0] ?? ''
  const bodies = grants.map(({ body }) => body)
  const { minNodes, nodes, maxNodes = nodes, totalGpus } = memberNeeds(job.spec.needs, 1, members.length)
  const isElastic = addsWorkers(job.spec.needs)
  const driver = minNodes > 0 || isElastic || totalGpus !== undefined ? head : (peers[1] ?? head)
  const { split } = job.spec
  const layers = peers.map((peer) => rows.get(peer)?.layers ?? 0)
  const preparationMs = Math.max(...peers.map((peer) => preparationMsOf(rows.get(peer))))
  const terms = termsFor(job.spec, preparationMs, {
    ...transition.context.terms,
    ...absenceTerms(transition, job, peers)
  })
  return {
    type: 'commit',
    job: job.job,
    attempt: job.attempt,
    name: job.spec.name,
    members,
    head,
    driver,
    delegates: [driver, ...peers.filter((peer) => peer !== driver)],
    terms: {
      ...terms,
      termMs: Math.min(terms.termMs, ...bodies.map(({ maxTermMs }) => maxTermMs || Infinity)),
      ...advanceFor(job, bodies),
      ...outageTerms(job, members.length)
    },
    command: job.spec.command,
    archive: job.spec.archive,
    trace: job.trace,
    requirements: job.spec.requirements,
    perNode: job.spec.needs.perNode,
    egress: job.spec.needs.egress,
    minNodes,
    ...(isElastic && { maxNodes }),
    ...totalField(job.spec.needs),
    data: job.spec.data ?? [],
    storage: storageOf(job, transition.context.self),
    ...(split && isSplit(job) && { split: { layers, data: split.data, firstHasData: split.firstHasData } }),
    ...(job.spec.image === undefined ? {} : { image: job.spec.image })
  }
}

/** The Commit that members show to tunnel relays, which need only its grants and terms. */
export function redactForRelays(
  { context, at }: Transition,
  { job, attempt, members, head, driver, terms }: Commit
): Signed<Commit> {
  const body: Commit = {
    type: 'commit',
    job,
    attempt,
    head,
    driver,
    terms,
    members: members.map((member) => ({ ...member, name: '', addrs: [] })),
    name: '',
    command: ['-'],
    archive: { sha256: '0'.repeat(64), sizeBytes: 0 },
    requirements: undefined,
    trace: '',
    delegates: [],
    perNode: false,
    egress: '',
    minNodes: 0,
    data: [],
    storage: []
  }
  return { from: context.self, issuedAt: at.wallMs, expiresAt: at.wallMs + MESSAGE_TTL_MS, body }
}

/**
 * The peers that may hold the run's storage. The requester itself holds a copy if there may be no second member.
 */
function storageOf(job: Job, self: PeerId): PeerId[] {
  const holders = storageHolders(job)
  const wasAlone = isSplit(job) && Object.values(job.gangs).some(({ members }) => members.length === 1)
  return (job.spec.needs.nodes === 1 || wasAlone) && holders.length > 0 ? [...holders, self] : holders
}

/** The time for a deposit to be included in a block. */
const DEPOSIT_WAIT_MS = 120_000

/**
 * A member's preparation time. Allows for uploading the whole archive, since a cached one may be evicted or damaged.
 */
function preparationMsOf(row: Job['plan'][number] | undefined): number {
  if (row === undefined) return 0
  const depositMs = row.payment?.chain === undefined ? 0 : DEPOSIT_WAIT_MS
  return Math.max(depositMs, row.startWaitMs + row.transferMs + (row.savedTransferMs ?? 0))
}

export function gangFrom(
  transition: Transition,
  commit: Commit,
  needs: Requirements,
  introducing: Introducing | undefined
): Gang {
  const { advanceMs } = commit.terms
  const members = commit.members.map(
    ({ peer, name, index, grant, replaces }): GangMember => ({
      peer,
      name,
      index,
      epoch: grant.body.epoch,
      units: grant.body.units.map((unit) => unit.unit),
      priceMicroPerGpuHour: grant.body.priceMicroPerGpuHour,
      ...paymentOf(transition, grant),
      ...(Boolean(commit.terms.graceMs) &&
        isPaid(grant.body) && { billedGraceMs: billedGraceMs(commit.terms.graceMs) }),
      ...(advanceMs !== undefined && replaces === undefined && takesAdvance(grant.body) && { advanceMs }),
      speed: speedOfUnits(grant.body.units, needs),
      ...introducerOf(grant, introducing)
    })
  )
  const { attempt, head, driver, delegates, terms } = commit
  const leased: Record<PeerId, string> = {}
  const unitMs: Record<PeerId, number> = {}
  return {
    attempt,
    members,
    head,
    driver,
    delegates,
    terms,
    ...maxSilenceField(transition.job(commit.job), terms),
    ...(transition.job(commit.job).spec.oneDirectory && !canAllShare(commit) && { hasSeparateCopies: true }),
    committedAt: transition.at.wallMs,
    startedAt: undefined,
    leased,
    renewNumber: 0,
    elapsedMs: 0,
    unitMs,
    ...(commit.split && { layers: commit.split.layers }),
    ...((survivesLosses(needs) || commit.maxNodes !== undefined) && { commit })
  }
}
