/**
 * The requester's Commit message turns a hold (a short reservation of units) into a lease. The Lease is sent in the
 * same transition. In a Commit, `driver` is the lead, `head` runs Ray's head node, and `delegates` may sign renewals
 * for the requester.
 */
import { mismatch } from '../../fit/mismatch.ts'
import { HEARTBEAT_EVERY_MS, TERMS_BOUNDS } from '../../limits.ts'
import {
  type Commit,
  type Lease,
  type Member,
  type MessageOf,
  type PeerId,
  type Signed,
  type Terms,
  RefusalCode
} from '../../messages/messages.ts'
import { expireHolds } from './hold.ts'
import { reportIntroductionUse } from '../introductions.ts'
import { unitIds } from '../units.ts'
import { type LeaseRow, leaseKey } from '../state.ts'
import { LeasePhase } from '../lease-phases.ts'
import { distinct, timerKey, type Transition } from '../transition.ts'
import { type RefusalReason, refusal } from '../../messages/make.ts'
import { changedSinceAward } from '../demands.ts'
import { isOriginal, isReplacement } from '../../messages/roster.ts'
import { readDeposit } from './deposit.ts'
import { gpusByRank } from '../../fit/total.ts'

/** Answers a Commit with the Lease or a Refusal. A repeated Commit gets the same Lease again. */
export function onCommit(transition: Transition, message: MessageOf<'commit'>): void {
  const { from, body } = message
  const existing = transition.row(leaseKey(body.job, body.attempt))
  if (existing?.commit === undefined) expireHolds(transition)
  const row = existing && transition.row(existing.lease)
  if (row === undefined || row.requester !== from) {
    return transition.send(from, refusal('commit', body, { code: RefusalCode.unknown, field: 'job' }))
  }
  if (row.phase === LeasePhase.over) return refuseEndedHold(transition, row)
  if (row.commit !== undefined) return transition.send(from, leaseOf(row))
  const problem = commitProblem(transition, row, body)
  if (problem !== undefined) return transition.send(from, refusal('commit', body, problem))
  commit(transition, row, message)
}

/** Refuses a Commit whose hold has ended, and reports why it ended. */
function refuseEndedHold(transition: Transition, row: LeaseRow): void {
  const code = row.refusal?.code ?? RefusalCode.holdExpired
  transition.send(row.requester, refusal('commit', row, { code, field: 'hold', asked: row.lease }))
}

function commit(transition: Transition, row: LeaseRow, message: Signed<Commit>): void {
  const { lease, epoch } = row
  const { monoMs: mono } = transition.at
  const { terms, driver } = message.body
  const digest = transition.options.commitDigest(message)
  const isLead = driver === transition.options.self
  transition.record({
    type: 'provider/leaseGranted',
    lease,
    epoch,
    commit: message.body,
    digest,
    driver: isLead,
    mono
  })
  reportIntroductionUse(transition, row)
  transition.send(row.requester, leaseOf(transition.row(lease) ?? row))
  const bytes = message.body.relayCommit?.bytes
  transition.updateMember(lease, {
    ...(bytes === undefined ? {} : { commitBytes: bytes }),
    beatMono: mono,
    lost: message.body.amendment?.lost.map(({ peer }) => peer) ?? [],
    heard: Object.fromEntries(message.body.members.map(({ peer }) => [peer, mono]))
  })
  transition.setTimer(timerKey('phase', lease), terms.phaseTimeoutMs)
  transition.setTimer(timerKey('beat', lease), HEARTBEAT_EVERY_MS)
  readDeposit(transition, transition.row(lease) ?? row)
  transition.emit('lease:granted', row, {
    peer: row.requester,
    units: unitIds(row),
    members: message.body.members.length
  })
}

/** This provider's Lease. It has the same body each time it is sent. */
export function leaseOf(row: LeaseRow): Lease {
  const { job, attempt, requester, epoch, grant, digest = '' } = row
  const { leaseTtlMs: ttlMs = 0, termMs = 0 } = row.commit?.terms ?? {}
  const { priceMicroPerGpuHour } = grant
  return {
    type: 'lease',
    job,
    attempt,
    requester,
    units: unitIds(row),
    epoch,
    ttlMs,
    termMs,
    priceMicroPerGpuHour,
    commit: digest
  }
}

export function commitProblem(transition: Transition, row: LeaseRow, body: Commit): RefusalReason | undefined {
  const { members, head, driver, delegates, terms } = body
  const peers = members.map(({ peer }) => peer)
  const selfMember = members.find(({ peer }) => peer === transition.options.self)
  if (selfMember === undefined) return { code: RefusalCode.notMember, field: 'members', asked: transition.options.self }
  if (selfMember.grant.body.epoch !== row.epoch)
    return mismatch(RefusalCode.superseded, 'members.grant.epoch', selfMember.grant.body.epoch, row.epoch)
  if (distinct(peers).length !== peers.length)
    return mismatch(RefusalCode.badRequest, 'members', 'a peer twice', 'each once')
  const indices = members.map(({ index }) => index)
  if (distinct(indices).length !== indices.length || indices.some((index) => !isValidIndex(index))) {
    return mismatch(RefusalCode.badRequest, 'members.index', indices.join(','), '1 to 65279, each once')
  }
  if (!hasValidRanks(body) || isReplacement(body, driver))
    return mismatch(RefusalCode.badRequest, 'members.replaces', 'another order', 'the lead and all ranks first')
  const forged = members.find((member) => !hasValidGrant(member, row))
  if (forged !== undefined)
    return mismatch(RefusalCode.badRequest, 'members.grant', forged.peer, 'a grant of that peer for this attempt')
  if (body.archive.sha256 !== row.archive.sha256)
    return mismatch(RefusalCode.badRequest, 'archive', body.archive.sha256, row.archive.sha256)
  if (!peers.includes(head)) return mismatch(RefusalCode.badRequest, 'head', head, 'a member')
  if (!peers.includes(driver)) return mismatch(RefusalCode.badRequest, 'driver', driver, 'a member')
  return (
    delegatesProblem(delegates, peers, driver) ??
    totalProblem(row, body) ??
    // An added worker was asked only for the rest of the term.
    termsProblem(
      row,
      isOriginal(selfMember) ? terms : { ...terms, termMs: Math.min(terms.termMs, row.needs.termMs) }
    ) ??
    changedSinceAward(row, body, transition.options.self)
  )
}

/** Members derive their ranks from the grants, so these must add up to the total that was awarded. */
function totalProblem({ needs }: LeaseRow, body: Commit): RefusalReason | undefined {
  const granted = gpusByRank(body)?.reduce((sum, count) => sum + count, 0)
  if (granted === needs.totalGpus && granted === body.totalGpus) return undefined
  return mismatch(RefusalCode.badRequest, 'totalGpus', granted ?? 'none', needs.totalGpus ?? 'none')
}

/** An added Ray worker's rank is its position. Any other added member follows the originals, and replaces one. */
function hasValidRanks({ members, maxNodes }: Commit): boolean {
  if (maxNodes !== undefined) return members.every(({ replaces }, position) => (replaces ?? position) === position)
  const ranks = members.filter(isOriginal).length
  return members.slice(ranks).every(({ replaces = ranks }) => replaces < ranks)
}

function hasValidGrant({ peer, grant }: Member, row: LeaseRow): boolean {
  const { body } = grant
  return grant.from === peer && body.job === row.job && body.attempt === row.attempt && body.requester === row.requester
}

/** Indices end before 0xff00, because the addresses 100.64.255.x are reserved for the head. */
function isValidIndex(index: number): boolean {
  return Number.isInteger(index) && index >= 1 && index < 0xff00
}

function delegatesProblem(delegates: PeerId[], peers: PeerId[], driver: PeerId): RefusalReason | undefined {
  const areDistinctMembers =
    delegates.every((peer) => peers.includes(peer)) && distinct(delegates).length === delegates.length
  if (areDistinctMembers && (delegates.length === 0 || delegates[0] === driver)) return undefined
  return mismatch(RefusalCode.badRequest, 'delegates', delegates.join(','), 'members, the driver’s first')
}

function termsProblem(row: LeaseRow, terms: Terms): RefusalReason | undefined {
  if (terms.termMs < 1 || terms.termMs > row.needs.termMs) {
    return mismatch(RefusalCode.term, 'terms.termMs', terms.termMs, `1 to ${row.needs.termMs}`)
  }
  for (const [field, [min, max]] of Object.entries(TERMS_BOUNDS)) {
    const value = terms[field as keyof typeof TERMS_BOUNDS]
    if (value >= min && value <= max) continue
    return mismatch(RefusalCode.term, `terms.${field}`, value, `${min} to ${max}`)
  }
  return undefined
}
