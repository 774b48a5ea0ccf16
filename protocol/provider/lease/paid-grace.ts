/**
 * Paid grace periods: how a stopping lease is billed while its program saves its work, and how long that program may
 * keep running. An advance is lease time that the requester agreed up front to pay for, without renewals.
 */
import { ASK_EVERY_MS, MAX_GRACE_MS } from '../../limits.ts'
import { billedGraceMs, KILL_UNPAID_MS } from '../../fit/paid-grace.ts'
import { LeasePhase } from '../lease-phases.ts'
import type { LeaseRow, Usage } from '../state.ts'
import { timerKey, type Transition } from '../transition.ts'
import { advanceMs, elapsedUnitMs, unsignedMs } from '../units.ts'

/** How much longer a stopping program may run without another renewal. */
export function unpaidLeftMs(transition: Transition, row: LeaseRow): number {
  if (row.grant.payment === undefined) return Infinity
  const advanceLeftMs =
    advanceMs(transition, row) - Math.max(0, elapsedUnitMs(transition, row)) / row.grant.units.length
  const coveredMs = Math.max(Math.min(advanceLeftMs, MAX_GRACE_MS), -Math.max(0, unsignedMs(transition, row)))
  return Math.max(0, Math.floor(KILL_UNPAID_MS + coveredMs))
}

/** Starts a paid grace period, if the lease is paid and the job has asked for a grace period. */
export function beginPaidGrace(transition: Transition, row: LeaseRow, graceMs: number): void {
  if (graceMs === 0 || !row.commit?.terms.graceMs || row.grant.payment === undefined) return
  transition.updateMember(row.lease, { graceEndMono: transition.at.monoMs + graceMs })
  askGraceRenewal(transition, row)
}

export function isInPaidGrace(transition: Transition, row: LeaseRow): boolean {
  const hasBegun = transition.member(row.lease).graceEndMono !== undefined
  return hasBegun && row.phase === LeasePhase.stopping && unpaidLeftMs(transition, row) > 0
}

/** The usage that a renewal may cover now. */
export function billableUnitMs(transition: Transition, row: LeaseRow): number {
  const { endingMono, graceEndMono } = transition.member(row.lease)
  if (graceEndMono === undefined) return elapsedUnitMs(transition, row)
  const ranMs = endingMono - (row.startedMono ?? endingMono)
  const graceElapsedMs = Math.min(transition.at.monoMs, graceEndMono) - endingMono
  return row.grant.units.length * (ranMs + billedGraceMs(graceElapsedMs))
}

/**
 * Requests a renewal during the grace period. Retries often, because the free part of that period has used up most of
 * the allowed unpaid time, and only signed time is billed.
 */
export function askGraceRenewal(transition: Transition, row: LeaseRow): void {
  if (!isInPaidGrace(transition, row)) return
  const { lease, job, attempt, epoch } = row
  const unitMs = billableUnitMs(transition, row)
  if (unitMs > row.renewals.unitMs)
    transition.send(row.requester, { type: 'renewAsk', job, attempt, epoch, unitMs, inGrace: true })
  transition.setTimer(timerKey('late', lease), ASK_EVERY_MS)
}

/** The program has ended. Packing its output is not billed. */
export function onGraceOver(transition: Transition, { lease }: LeaseRow): void {
  const { graceEndMono } = transition.member(lease)
  if (graceEndMono !== undefined)
    transition.updateMember(lease, { graceEndMono: Math.min(graceEndMono, transition.at.monoMs) })
}

/** Adds to the usage the part of the grace period that the advance covers, since it needs no renewal. */
export function withAdvancedGrace(transition: Transition, row: LeaseRow, usage: Usage): Usage {
  if (transition.member(row.lease).graceEndMono === undefined) return usage
  const { length } = row.grant.units
  const unitMs = Math.min(billableUnitMs(transition, row), length * advanceMs(transition, row))
  if (unitMs <= usage.unitMs) return usage
  return { ...usage, unitMs, endedAt: Math.max(usage.endedAt, usage.startedAt + Math.ceil(unitMs / length)) }
}
