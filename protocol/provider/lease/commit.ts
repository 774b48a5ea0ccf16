/** Commits turn a hold into a lease. The Lease is sent in the same turn. */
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
import { distinct, timerKey, type Turn } from '../turn.ts'
import { type RefusalReason, refusal } from '../../messages/make.ts'
import { changedSinceAward } from '../demands.ts'
import { isOriginal, isReplacement } from '../../messages/roster.ts'
import { readDeposit } from './deposit.ts'

/** Answers a Commit with the Lease or a Refusal. A repeated Commit gets the same Lease again. */
export function onCommit(turn: Turn, message: MessageOf<'commit'>): void {
  const { from, body } = message
  const known = turn.row(leaseKey(body.job, body.attempt))
  if (known?.commit === undefined) expireHolds(turn)
  const row = known && turn.row(known.lease)
  if (row === undefined || row.requester !== from) {
    return turn.send(from, refusal('commit', body, { code: RefusalCode.unknown, field: 'job' }))
  }
  if (row.phase === LeasePhase.over) return refuseOver(turn, row)
  if (row.commit !== undefined) return turn.send(from, leaseOf(row))
  const problem = commitProblem(turn, row, body)
  if (problem !== undefined) return turn.send(from, refusal('commit', body, problem))
  commit(turn, row, message)
}

/** Refuses a Commit after the end of its hold, with the reason for that end. */
function refuseOver(turn: Turn, row: LeaseRow): void {
  const code = row.refusal?.code ?? RefusalCode.holdExpired
  turn.send(row.requester, refusal('commit', row, { code, field: 'hold', asked: row.lease }))
}

function commit(turn: Turn, row: LeaseRow, message: Signed<Commit>): void {
  const { lease, epoch } = row
  const { monoMs: mono } = turn.at
  const { terms, driver } = message.body
  const digest = turn.options.commitDigest(message)
  const isDriver = driver === turn.options.self
  turn.record({ type: 'provider/leaseGranted', lease, epoch, commit: message.body, digest, driver: isDriver, mono })
  reportIntroductionUse(turn, row)
  turn.send(row.requester, leaseOf(turn.row(lease) ?? row))
  const { bytes } = message.body.relayCommit ?? message
  turn.updateMember(lease, {
    ...(bytes === undefined ? {} : { commitBytes: bytes }),
    beatMono: mono,
    lost: message.body.amendment?.lost.map(({ peer }) => peer) ?? [],
    heard: Object.fromEntries(message.body.members.map(({ peer }) => [peer, mono]))
  })
  turn.setTimer(timerKey('phase', lease), terms.phaseTimeoutMs)
  turn.setTimer(timerKey('beat', lease), HEARTBEAT_EVERY_MS)
  readDeposit(turn, turn.row(lease) ?? row)
  turn.emit('lease:granted', row, { peer: row.requester, units: unitIds(row), members: message.body.members.length })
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

export function commitProblem(turn: Turn, row: LeaseRow, body: Commit): RefusalReason | undefined {
  const { members, head, driver, delegates, terms } = body
  const peers = members.map(({ peer }) => peer)
  const own = members.find(({ peer }) => peer === turn.options.self)
  if (own === undefined) return { code: RefusalCode.notMember, field: 'members', asked: turn.options.self }
  if (own.grant.body.epoch !== row.epoch)
    return mismatch(RefusalCode.superseded, 'members.grant.epoch', own.grant.body.epoch, row.epoch)
  if (distinct(peers).length !== peers.length)
    return mismatch(RefusalCode.badRequest, 'members', 'a peer twice', 'each once')
  const indices = members.map(({ index }) => index)
  if (distinct(indices).length !== indices.length || indices.some((index) => !isIndex(index))) {
    return mismatch(RefusalCode.badRequest, 'members.index', indices.join(','), '1 to 65279, each once')
  }
  const ranks = members.filter(isOriginal).length
  if (members.slice(ranks).some(({ replaces = ranks }) => replaces >= ranks) || isReplacement(body, driver))
    return mismatch(RefusalCode.badRequest, 'members.replaces', 'another order', 'the lead and all ranks first')
  const forged = members.find((member) => !isGrant(member, row))
  if (forged !== undefined)
    return mismatch(RefusalCode.badRequest, 'members.grant', forged.peer, 'a grant of that peer for this attempt')
  if (body.archive.sha256 !== row.archive.sha256)
    return mismatch(RefusalCode.badRequest, 'archive', body.archive.sha256, row.archive.sha256)
  if (!peers.includes(head)) return mismatch(RefusalCode.badRequest, 'head', head, 'a member')
  if (!peers.includes(driver)) return mismatch(RefusalCode.badRequest, 'driver', driver, 'a member')
  return (
    delegatesProblem(delegates, peers, driver) ??
    termsProblem(row, terms) ??
    changedSinceAward(row, body, turn.options.self)
  )
}

function isGrant({ peer, grant }: Member, row: LeaseRow): boolean {
  const { body } = grant
  return grant.from === peer && body.job === row.job && body.attempt === row.attempt && body.requester === row.requester
}

/** Indices end before 0xff00, because the addresses 100.64.255.x are reserved for the head. */
function isIndex(index: number): boolean {
  return Number.isInteger(index) && index >= 1 && index < 0xff00
}

function delegatesProblem(delegates: PeerId[], peers: PeerId[], driver: PeerId): RefusalReason | undefined {
  const known = delegates.every((peer) => peers.includes(peer)) && distinct(delegates).length === delegates.length
  if (known && (delegates.length === 0 || delegates[0] === driver)) return undefined
  return mismatch(RefusalCode.badRequest, 'delegates', delegates.join(','), 'members, the driver’s first')
}

function termsProblem(row: LeaseRow, terms: Terms): RefusalReason | undefined {
  if (terms.termMs < 1 || terms.termMs > row.needs.termMs) {
    return mismatch(RefusalCode.term, 'terms.termMs', terms.termMs, `1 to ${row.needs.termMs}`)
  }
  for (const [field, [least, most]] of Object.entries(TERMS_BOUNDS)) {
    const value = terms[field as keyof typeof TERMS_BOUNDS]
    if (value >= least && value <= most) continue
    return mismatch(RefusalCode.term, `terms.${field}`, value, `${least} to ${most}`)
  }
  return undefined
}
