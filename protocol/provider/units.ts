/** Which units of this provider are free, which an attempt could take, and how much of their use is signed. */
import { wholeUnitOf } from '../fit/slots.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import type { UnitId, UnitOffer, UsageReceipt } from '../messages/messages.ts'
import { LeasePhase, takesUnits } from './lease-phases.ts'
import { type Attempt, attemptKey, type LeaseRow, type Usage } from './state.ts'
import type { Turn } from './turn.ts'
import { RESTORED_GAP_MS } from '../limits.ts'

/** Units that a job can get now. */
export function freeUnits(turn: Turn, settings: ProviderSettings): UnitOffer[] {
  const idle = idleUnits(turn, settings)
  return idle.some(isTested(settings)) ? idle.filter((unit) => !isTested(settings)(unit)) : idle
}

export function isTested({ testing = [] }: ProviderSettings): (unit: UnitOffer) => boolean {
  return ({ unit }) => testing.includes(unit)
}

/** Units without a hold or lease. */
function idleUnits(turn: Turn, settings: ProviderSettings): UnitOffer[] {
  const taken = new Set(rows(turn).flatMap((row) => (takesUnits(row.phase) ? unitIds(row).map(wholeUnitOf) : [])))
  return settings.units.filter((unit) => !taken.has(unit.unit))
}

/**
 * Whether this attempt would take the units of a hold: the hold is of an earlier attempt of the same job, or its gang
 * hash is smaller.
 */
export function isWeaker(turn: Turn, row: LeaseRow, asking: Attempt): boolean {
  if (row.phase !== LeasePhase.held) return false
  const { requester, job, attempt } = asking
  if (row.requester === requester && row.job === job) return row.attempt < attempt
  return turn.compareHashes(attemptKey(row.requester, row.job, row.attempt), attemptKey(requester, job, attempt)) < 0
}

/** The ids of a hold's or lease's units. */
export function unitIds(row: LeaseRow): UnitId[] {
  return row.grant.units.map(({ unit }) => unit)
}

/** All rows of the lease table. */
export function rows(turn: Turn): LeaseRow[] {
  return Object.values(turn.state.table.leases)
}

/** The usage since Started in unit-milliseconds. */
export function elapsedUnitMs(turn: Turn, row: LeaseRow): number {
  return row.grant.units.length * (turn.at.monoMs - (row.startedMono ?? turn.at.monoMs))
}

/** How much usage may be unsigned: the lease's ttl, in unit-milliseconds. */
export function maxUnsignedUnitMs({ grant, commit }: LeaseRow): number {
  return grant.units.length * (commit?.terms.leaseTtlMs ?? 0)
}

/**
 * How long the work has run beyond its signed total. A signature keeps the lease from the moment that its total stands
 * for, no matter when it arrived.
 */
export function unsignedMs(turn: Turn, row: LeaseRow): number {
  return (elapsedUnitMs(turn, row) - row.renewals.unitMs) / row.grant.units.length
}

/** Whether a lease has lapsed and nobody has signed for its last `orphanMs`. An Award that needs its units ends it. */
export function isOrphan(turn: Turn, row: LeaseRow): boolean {
  if (row.phase !== LeasePhase.lapsed || row.commit === undefined) return false
  return unsignedMs(turn, row) >= row.commit.terms.orphanMs
}

/** The usage of a lease for which this provider asks nothing. Undefined for a lease without Started. */
export function unbilledUsage(turn: Turn, { startedAt }: LeaseRow): Usage | undefined {
  if (startedAt === undefined) return undefined
  return { startedAt, endedAt: Math.max(startedAt, turn.at.wallMs), unitMs: 0, signedUnitMs: 0 }
}

/** The usage of a lease if only the signed part counts. Undefined for a lease without Started. */
export function signedUsage(turn: Turn, { startedAt, renewals: { unitMs } }: LeaseRow): Usage | undefined {
  if (startedAt === undefined) return undefined
  return { startedAt, endedAt: Math.max(startedAt, turn.at.wallMs), unitMs, signedUnitMs: unitMs }
}

/**
 * The time of its units that this provider signs for with a lease that ends now (README, section 6.1). No two leases ever
 * get the same time of a unit, whatever the clock does, so nobody can prove that a unit was leased twice. It is the use
 * that is billed, without what was signed before. That takes something away
 * only if the clock was set back, or in the first minutes after a restart. If nothing is left, there is none.
 */
export function unitTimeOf(turn: Turn, row: LeaseRow, usage: Usage): Pick<UsageReceipt, 'unitTime'> {
  const { requester, digest: commit } = row
  const { self, edition } = turn.options
  if (edition !== 2 || commit === undefined || requester === self) return {}
  const units = unitIds(row)
  const { signedUntil = {} } = turn.state.table
  const { restartedAt = Infinity } = turn.state.live
  // The journal may be that of an older copy, which does not know what was signed last.
  const knownFrom = usage.startedAt >= restartedAt ? restartedAt + RESTORED_GAP_MS : 0
  const sinceAt = Math.max(usage.startedAt, knownFrom, ...units.map((unit) => signedUntil[unit] ?? 0))
  const untilAt = usage.startedAt + Math.floor(usage.unitMs / units.length)
  return untilAt > sinceAt ? { unitTime: turn.signed({ type: 'unitTime', units, commit, sinceAt, untilAt }) } : {}
}
