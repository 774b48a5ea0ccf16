/** The provider's reducer, the only place where its state changes. It ignores records that do not fit the state. */
import type { LeaseKey } from '../effects.ts'
import type { DurableRecord, ProviderRecord } from './record.ts'
import { applyErased } from './redact.ts'
import type { LeaseRow, ProviderLive, ProviderState, ProviderTable, Copy, Gang } from './state.ts'
import { type LeaseEvent, LeasePhase, nextPhase } from './lease-phases.ts'
import { type Blob, EndCause, type LeaseEnd, type Loss } from '../messages/messages.ts'
import { CopyPhase, COPY_TRANSITIONS, type GangEvent, GangPhase, GANG_TRANSITIONS } from './gang-phases.ts'
import { withAccount, withEarnings } from './channels.ts'
import { briefReason, reasonFrom } from '../messages/make.ts'
import { addedMembers, isLossOf } from '../messages/roster.ts'

/**
 * Applies a record. Durable records change `table`, and `live` holds the volatile state. When a lease is forgotten, its
 * volatile state is removed too.
 */
export function apply(state: ProviderState, record: ProviderRecord): ProviderState {
  if (record.type === 'provider/liveChanged') return { ...state, live: { ...state.live, ...record.change } }
  if (record.type === 'provider/voucherKept')
    return { ...state, table: withAccount(state.table, record.channel, { voucher: record.voucher }) }
  if (record.type === 'provider/claimSeen')
    return { ...state, table: withAccount(state.table, record.channel, { earnedMicro: record.claimedMicro }) }
  if (record.type === 'provider/outdatedSeen')
    return { ...state, table: { ...state.table, outdatedAt: record.outdatedAt } }
  const table =
    record.type === 'provider/leaseErased'
      ? applyErased(state.table, record.lease, record.requester)
      : applyGang(applyLease(state.table, record), record)
  return table === state.table ? state : { table, live: pruneLiveState(state.live, table, record.lease) }
}

function applyLease(table: ProviderTable, record: DurableRecord): ProviderTable {
  if (record.type === 'provider/holdGranted') {
    const { type: _, mono, ...fields } = record
    const row: LeaseRow = {
      ...fields,
      phase: LeasePhase.held,
      heldMono: mono,
      sinceMono: mono,
      renewals: { numbers: {}, unitMs: 0 },
      acked: []
    }
    return { ...table, epoch: record.epoch, leases: { ...table.leases, [record.lease]: row } }
  }
  if (record.type === 'provider/introduced') {
    const others = without(table.introductions ?? {}, record.job)
    return { ...table, introductions: record.issued ? { ...others, [record.job]: record.issued } : others }
  }
  const row = table.leases[record.lease]
  if (row === undefined || row.epoch !== record.epoch) return table
  const next = applyRow(row, record)
  if (next === row) return table
  if (next === undefined) return { ...table, leases: without(table.leases, record.lease) }
  const changed = { ...table, leases: { ...table.leases, [record.lease]: next } }
  return withEarnings(withSignedTime(changed, record), row, next)
}

/** Records up to when each unit's time has been signed, so that no interval is ever signed twice. */
function withSignedTime(table: ProviderTable, record: DurableRecord): ProviderTable {
  const time = record.type === 'provider/leaseEnded' ? record.end.receipt?.body.unitTime?.body : undefined
  if (time === undefined) return table
  const until = Object.fromEntries(time.units.map((unit) => [unit, time.untilAt]))
  return { ...table, signedUntil: { ...table.signedUntil, ...until } }
}

/** Applies a record to a lease row. Returns undefined if the lease is forgotten. */
function applyRow(row: LeaseRow, record: DurableRecord): LeaseRow | undefined {
  switch (record.type) {
    case 'provider/holdOver':
      return advanceLease(row, 'drop', record.mono, { refusal: record.refusal })
    case 'provider/leaseGranted':
      return advanceLease(row, 'commit', record.mono, { commit: record.commit, digest: record.digest })
    case 'provider/leaseWithdrawing':
      return advanceLease(row, 'withdraw', record.mono, {})
    case 'provider/leaseStarted':
    case 'provider/gangStarted':
      return advanceLease(row, 'start', record.mono, { startedMono: record.mono, startedAt: record.wall })
    case 'provider/rankExited':
      return { ...row, exited: record.outcome }
    case 'provider/leaseResilient':
      return { ...row, resilient: true }
    case 'provider/leaseAmended':
      return { ...row, commit: record.commit, ...(record.commit.maxNodes === undefined && { resilient: true }) }
    case 'provider/leaseRenewed': {
      const numbers = { ...row.renewals.numbers, [record.by]: record.number }
      const unitMs = Math.max(row.renewals.unitMs, record.unitMs)
      const renewals = { numbers, unitMs }
      if (row.phase === LeasePhase.stopping) return withSignedGrace({ ...row, renewals })
      return advanceLease(row, 'renew', record.mono, { renewals })
    }
    case 'provider/termChanged':
      return { ...row, termNumber: record.number, needs: { ...row.needs, termMs: record.termMs } }
    case 'provider/leaseLapsed':
      return advanceLease(row, 'lapse', record.mono, {})
    case 'provider/leaseEnding': {
      const { cause, apart, usage } = record
      const ending = { cause, ...reasonFrom(record), ...(apart ? { apart } : {}), ...(usage ? { usage } : {}) }
      return advanceLease(row, 'end', record.mono, { ending })
    }
    case 'provider/leaseEnded':
      return advanceLease(row, 'stopped', record.mono, { end: record.end, endedAt: record.wall })
    case 'provider/leaseAcked': {
      const acked = row.acked.includes(record.by) ? row.acked : [...row.acked, record.by]
      const { dispute: _, ...undisputed } = row
      if (record.signature) return { ...undisputed, acked, signature: record.signature }
      const isDispute = record.by === row.requester && record.dispute !== ''
      return { ...row, acked, ...(isDispute && { dispute: record.dispute }) }
    }
    case 'provider/leaseForgotten':
      return nextPhase(row.phase, 'forget') === undefined ? row : undefined
    default:
      return row
  }
}

/** Extends the billed usage into the grace period, as far as renewals have signed for it. */
function withSignedGrace(row: LeaseRow): LeaseRow {
  const { ending, renewals, grant } = row
  if (ending?.usage === undefined) return row
  const { startedAt } = ending.usage
  const unitMs = Math.max(ending.usage.unitMs, renewals.unitMs)
  const endedAt = Math.max(ending.usage.endedAt, startedAt + Math.ceil(unitMs / grant.units.length))
  return { ...row, ending: { ...ending, usage: { startedAt, endedAt, unitMs, signedUnitMs: renewals.unitMs } } }
}

function advanceLease(row: LeaseRow, event: LeaseEvent, mono: number, fields: Partial<LeaseRow>): LeaseRow {
  const phase = nextPhase(row.phase, event)
  return phase === undefined ? row : { ...row, ...fields, phase, sinceMono: mono }
}

function pruneLiveState(live: ProviderLive, table: ProviderTable, lease: LeaseKey): ProviderLive {
  if (table.leases[lease] !== undefined || table.gangs[lease] !== undefined || table.copies[lease] !== undefined)
    return live
  if (live.members[lease] === undefined) return live
  const repeats = Object.fromEntries(Object.entries(live.repeats).filter(([key]) => !key.includes(`/${lease}`)))
  return { ...live, members: without(live.members, lease), repeats }
}

export function without<T>(map: Readonly<Record<string, T>>, key: string): Record<string, T> {
  const { [key]: _, ...rest } = map
  return rest
}

/**
 * Applies a record about a gang (the lead's state for an attempt) or a backup copy of a result. Other records leave the
 * table unchanged. `record.driver` is set if this member is the lead.
 */
function applyGang(table: ProviderTable, record: DurableRecord): ProviderTable {
  if (record.type === 'provider/leaseGranted')
    return record.driver && table.leases[record.lease]?.phase === LeasePhase.leased ? withNewGang(table, record) : table
  if (record.type === 'provider/gangTakenOver')
    return withNewGang(table, record, { phase: GangPhase.running, started: [record.own], startedMono: record.mono })
  if (record.type.startsWith('provider/copy')) return applyCopy(table, record)
  const gang = table.gangs[record.lease]
  if (gang === undefined || gang.epoch !== record.epoch) return table
  const next = applyGangRecord(gang, record)
  if (next === gang) return table
  const rest = without(table.gangs, record.lease)
  return { ...table, gangs: next === undefined ? rest : { ...rest, [record.lease]: next } }
}

function withNewGang(table: ProviderTable, record: DurableRecord, overrides: Partial<Gang> = {}): ProviderTable {
  const row = table.leases[record.lease]
  const gangExists = table.gangs[record.lease] !== undefined
  if (gangExists || row?.commit === undefined || row.epoch !== record.epoch) return table
  const gang: Gang = {
    lease: record.lease,
    job: row.job,
    attempt: row.attempt,
    epoch: row.epoch,
    requester: row.requester,
    trace: row.trace,
    phase: GangPhase.forming,
    commit: row.commit,
    digest: row.digest ?? '',
    readys: {},
    ends: {},
    acked: [],
    ...overrides
  }
  return { ...table, gangs: { ...table.gangs, [record.lease]: gang } }
}

/** Applies a record to a gang. Returns undefined if the gang is forgotten. */
function applyGangRecord(gang: Gang, record: DurableRecord): Gang | undefined {
  switch (record.type) {
    case 'provider/gangReady':
      return { ...gang, readys: { ...gang.readys, [record.peer]: record.ready } }
    case 'provider/gangStarted':
      return advanceGang(gang, 'start', { started: record.leases, startedMono: record.mono })
    case 'provider/gangOutcome':
      return advanceGang(gang, 'outcome', {
        outcome: record.outcome,
        outcomeAt: record.wall,
        lastReport: record.lastReport,
        ...(record.scalars && { scalars: record.scalars }),
        ...(record.sync && { sync: record.sync })
      })
    case 'provider/gangEnded':
      return withMemberEnd(gang, record.peer, record)
    case 'provider/leaseEnded': {
      const updated = withMemberEnd(gang, record.self, record.end)
      return record.log ? { ...updated, log: record.log } : updated
    }
    case 'provider/gangExited': {
      const { peer, outcome, mono } = record
      const exits = gang.exits ?? []
      return exits.some((exit) => exit.peer === peer) ? gang : { ...gang, exits: [...exits, { peer, outcome, mono }] }
    }
    case 'provider/gangHeld':
      return gang.held === undefined ? { ...gang, held: { outcome: record.outcome, mono: record.mono } } : gang
    case 'provider/gangMemberLost':
      return withLoss(gang, { peer: record.peer, cause: record.cause, ...briefReason(record) })
    case 'provider/leaseAmended': {
      const ends = addedMembers(gang.commit, record.commit).reduce((rest, { peer }) => without(rest, peer), gang.ends)
      return { ...gang, commit: record.commit, ends }
    }
    case 'provider/gangResigned':
      return undefined
    case 'provider/gangKeeping':
      return advanceGang(gang, 'collected', {})
    case 'provider/gangResult':
      return advanceGang(gang, 'kept', { result: record.result })
    case 'provider/gangAcked':
      return gang.acked.includes(record.peer) ? gang : { ...gang, acked: [...gang.acked, record.peer] }
    case 'provider/gangClosed':
      return advanceGang(gang, 'close', {})
    case 'provider/gangForgotten':
      return GANG_TRANSITIONS[gang.phase].forget === undefined ? gang : undefined
    default:
      return gang
  }
}

function withLoss(gang: Gang, loss: Loss): Gang {
  const { lost = [], commit } = gang
  const epoch = commit.maxNodes && commit.members.find(({ peer }) => peer === loss.peer)?.grant.body.epoch
  if (lost.some((each) => each.peer === loss.peer && isLossOf(each, epoch))) return gang
  return { ...gang, lost: [...lost, epoch ? { ...loss, lostEpoch: epoch } : loss] }
}

type MemberEnd = Pick<LeaseEnd, 'cause'> & { detail?: string; output?: Blob | undefined }

/** Keeps `detail` only for an out-of-memory end, which may still become the attempt's cause of failure. */
function withMemberEnd(gang: Gang, peer: string, { cause, detail, output }: MemberEnd): Gang {
  const oomDetail = cause === EndCause.outOfMemory && detail !== undefined ? { detail } : {}
  return { ...gang, ends: { ...gang.ends, [peer]: { cause, ...(output ? { output } : {}), ...oomDetail } } }
}

function advanceGang(gang: Gang, event: GangEvent, fields: Partial<Gang>): Gang {
  const phase = GANG_TRANSITIONS[gang.phase][event]
  return phase === undefined ? gang : { ...gang, ...fields, phase }
}

function applyCopy(table: ProviderTable, record: DurableRecord): ProviderTable {
  const existing = table.copies[record.lease]
  if (record.type === 'provider/copyAsked') {
    if (existing !== undefined) return table
    const { type: _, epoch: __, wall, ...fields } = record
    const copy: Copy = { ...fields, phase: CopyPhase.fetching, keptAt: wall }
    return { ...table, copies: { ...table.copies, [record.lease]: copy } }
  }
  const phase = existing && COPY_TRANSITIONS[existing.phase][record.type === 'provider/copyKept' ? 'kept' : 'drop']
  if (existing === undefined || phase === undefined) return table
  if (phase !== CopyPhase.dropped)
    return { ...table, copies: { ...table.copies, [record.lease]: { ...existing, phase } } }
  const copies = without(table.copies, record.lease)
  const row = table.leases[record.lease]
  const leases =
    row === undefined ? table.leases : { ...table.leases, [record.lease]: { ...row, copied: true as const } }
  return { ...table, copies, leases }
}
