/** Which units are free or preemptible, and how much of their usage has been signed for. */
import { wholeUnitOf } from '../fit/slots.ts'
import { survivesAbsenceMs } from '../fit/absence.ts'
import { knowsRequester } from './price.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import type { Bid, PeerId, UnitId, UnitOffer, UsageReceipt } from '../messages/messages.ts'
import type { Attempt } from './bids.ts'
import { LeasePhase, takesUnits } from './lease-phases.ts'
import { attemptKey, type LeaseRow, type Usage } from './state.ts'
import type { Transition } from './transition.ts'
import { PAID_LEASE_TTL_MS, RESTORED_GAP_MS } from '../limits.ts'
import { billedGraceMs } from '../fit/paid-grace.ts'
import { isReplacement } from '../messages/roster.ts'
import { takesAdvance } from '../fit/advance.ts'

type Timed = { at: { monoMs: number } }

/** How long a hold or lease may run. A later change of the provider's longest term does not affect it. */
export function termOf({ termNumber, commit, grant, needs }: LeaseRow): number {
  if (termNumber !== undefined) return needs.termMs
  return Math.min(needs.termMs, commit?.terms.termMs ?? Infinity, grant.maxTermMs ?? Infinity)
}

/** Units that a job can get now. */
export function freeUnits(transition: Transition, settings: ProviderSettings): UnitOffer[] {
  const idle = idleUnits(transition, settings)
  return idle.some(isUnderTest(settings)) ? idle.filter((unit) => !isUnderTest(settings)(unit)) : idle
}

/** Returns a predicate for whether a unit is running a self-test. */
export function isUnderTest({ testing = [] }: ProviderSettings): (unit: UnitOffer) => boolean {
  return ({ unit }) => testing.includes(unit)
}

/** Units without a lease or a hold (the short reservation that precedes a lease). */
function idleUnits(transition: Transition, settings: ProviderSettings): UnitOffer[] {
  const taken = new Set(rows(transition).flatMap((row) => (takesUnits(row.phase) ? unitIds(row).map(wholeUnitOf) : [])))
  return settings.units.filter((unit) => !taken.has(unit.unit))
}

/**
 * Whether `request` may preempt this hold. Within one job, the later attempt wins. Between jobs, the higher hash of
 * (requester, job, attempt) wins.
 */
export function isPreemptibleBy(transition: Transition, row: LeaseRow, request: Attempt): boolean {
  if (row.phase !== LeasePhase.held) return false
  const { requester, job, attempt } = request
  if (row.requester === requester && row.job === job) return row.attempt < attempt
  return (
    transition.compareHashes(attemptKey(row.requester, row.job, row.attempt), attemptKey(requester, job, attempt)) < 0
  )
}

export function unitIds(row: LeaseRow): UnitId[] {
  return row.grant.units.map(({ unit }) => unit)
}

/** All rows of the lease table. */
export function rows({ state }: Pick<Transition, 'state'>): LeaseRow[] {
  return Object.values(state.table.leases)
}

/** The usage since Started in unit-milliseconds. */
export function elapsedUnitMs(transition: Timed, row: LeaseRow): number {
  return row.grant.units.length * (transition.at.monoMs - (row.startedMono ?? transition.at.monoMs))
}

/**
 * How much usage may be unsigned, in unit-milliseconds: the lease's TTL or the rest of its advance payment, whichever
 * is larger.
 */
export function maxUnsignedUnitMs(transition: Transition, row: LeaseRow): number {
  const { grant, commit, renewals } = row
  const { length } = grant.units
  const absenceMs = commit === undefined ? 0 : survivesAbsenceMs(commit.terms, grant.absence)
  const advancedUnitMs = Math.min(length * advancedRunMs(transition, row) - renewals.unitMs, length * absenceMs)
  return Math.max(length * leaseTtlMs(row), advancedUnitMs)
}

/**
 * The run time that the requester has paid for in advance, or 0. It applies from the first renewal, which shows that
 * the requester knows of the start.
 */
export function advanceMs(transition: Transition, { grant, commit, renewals }: LeaseRow): number {
  const applies = takesAdvance(grant) && renewals.unitMs > 0 && !isReplacement(commit, transition.options.self)
  return applies ? (commit?.terms.advanceMs ?? 0) : 0
}

/** The part of the advance payment that is not reserved for the grace period. */
export function advancedRunMs(transition: Transition, row: LeaseRow): number {
  return Math.max(0, advanceMs(transition, row) - billedGraceMs(row.commit?.terms.graceMs))
}

/** The lease's TTL. The requester chooses the terms, so the provider caps it for paid leases. */
export function leaseTtlMs({ grant, commit }: LeaseRow): number {
  return Math.min(commit?.terms.leaseTtlMs ?? 0, grant.payment === undefined ? Infinity : PAID_LEASE_TTL_MS)
}

/**
 * How long the work has run beyond its signed usage. A renewal extends the lease from the point in time that it covers,
 * not from its arrival.
 */
export function unsignedMs(transition: Timed, row: LeaseRow): number {
  return (elapsedUnitMs(transition, row) - row.renewals.unitMs) / row.grant.units.length
}

/** The terms that a bid or grant offers this requester for running its job while it is offline. */
export function absenceFor(transition: Transition, requester: PeerId): Pick<Bid, 'absence'> {
  const { maxOrphanMs = 0, owners = [] } = transition.state.live.settings ?? {}
  const isOwner = requester === transition.options.self || owners.includes(requester)
  return { absence: { knowsRequester: isOwner || knowsRequester(transition, requester), maxMs: maxOrphanMs } }
}

/** Whether a lease has been without its requester for too long. An Award that needs its units ends it. */
export function isOrphan(transition: Transition, row: LeaseRow): boolean {
  if (row.phase === LeasePhase.running) return exceedsMaxAbsence(transition, row)
  return orphanInMs(transition, row) <= 0
}

/** The time until a lapsed lease becomes an orphan, if its requester stays away. */
export function orphanInMs(transition: Timed, row: LeaseRow): number {
  if (row.phase !== LeasePhase.lapsed || row.commit === undefined) return Infinity
  return survivesAbsenceMs(row.commit.terms, row.grant.absence) - unsignedMs(transition, row)
}

/**
 * Whether the requester has been offline for longer than the provider's owner allows. Members renew each other's
 * leases, so these never lapse and need this separate check.
 */
function exceedsMaxAbsence(transition: Transition, { lease, grant, requester, startedMono }: LeaseRow): boolean {
  if (!grant.absence?.maxMs || grant.payment !== undefined || startedMono === undefined) return false
  return (
    transition.at.monoMs - Math.max(startedMono, transition.member(lease).heard[requester] ?? 0) >= grant.absence.maxMs
  )
}

/** Zero usage, for a lease that is not billed. Undefined if the lease never started. */
export function unbilledUsage(transition: Transition, { startedAt }: LeaseRow): Usage | undefined {
  if (startedAt === undefined) return undefined
  return { startedAt, endedAt: Math.max(startedAt, transition.at.wallMs), unitMs: 0, signedUnitMs: 0 }
}

/** The usage of a lease if only the signed part counts. Undefined for a lease without Started. */
export function signedUsage(transition: Transition, { startedAt, renewals: { unitMs } }: LeaseRow): Usage | undefined {
  if (startedAt === undefined) return undefined
  return { startedAt, endedAt: Math.max(startedAt, transition.at.wallMs), unitMs, signedUnitMs: unitMs }
}

/**
 * Signs the interval in which an ending lease used its units (README, section 6.1). An empty interval is omitted.
 *
 * Overlapping intervals of one unit would form a double-lease proof, so this one starts after any that may already be
 * signed. That shortens it only if the clock was set back, or shortly after a restart.
 */
export function unitTimeOf(transition: Transition, row: LeaseRow, usage: Usage): Pick<UsageReceipt, 'unitTime'> {
  const { requester, digest: commit } = row
  const { self } = transition.options
  if (commit === undefined || requester === self) return {}
  const units = unitIds(row)
  const { signedUntil = {} } = transition.state.table
  const { restartedAt = Infinity } = transition.state.live
  // A journal restored from a backup may lack the most recently signed intervals, so leave a gap after a restart.
  const earliestSafeAt = usage.startedAt >= restartedAt ? restartedAt + RESTORED_GAP_MS : 0
  const sinceAt = Math.max(usage.startedAt, earliestSafeAt, ...units.map((unit) => signedUntil[unit] ?? 0))
  const untilAt = usage.startedAt + Math.floor(usage.unitMs / units.length)
  return untilAt > sinceAt ? { unitTime: transition.signed({ type: 'unitTime', units, commit, sinceAt, untilAt }) } : {}
}
