/** A stopping lease whose requester pays for its grace period: what is billed, and how long the program may go on. */
import { ASK_EVERY_MS, MAX_GRACE_MS } from '../../limits.ts'
import { billedGraceMs, KILL_UNPAID_MS, sellsGrace } from '../../fit/paid-grace.ts'
import { LeasePhase } from '../lease-phases.ts'
import type { LeaseRow, Usage } from '../state.ts'
import { timerKey, type Turn } from '../turn.ts'
import { advanceMs, elapsedUnitMs, unsignedMs } from '../units.ts'

/** How long a stopped program may still run without another renewal. */
export function unpaidLeftMs(turn: Turn, row: LeaseRow): number {
  if (row.grant.payment === undefined) return Infinity
  const advanceLeftMs = advanceMs(turn, row) - Math.max(0, elapsedUnitMs(turn, row)) / row.grant.units.length
  const coveredMs = Math.max(Math.min(advanceLeftMs, MAX_GRACE_MS), -Math.max(0, unsignedMs(turn, row)))
  return Math.max(0, Math.floor(KILL_UNPAID_MS + coveredMs))
}

/** Does nothing unless both sides have agreed to it. */
export function beginPaidGrace(turn: Turn, row: LeaseRow, graceMs: number): void {
  if (graceMs === 0 || row.commit?.terms.paysGrace !== true || !sellsGrace(row.grant)) return
  turn.updateMember(row.lease, { graceEndMono: turn.at.monoMs + graceMs })
  askGraceRenewal(turn, row)
}

export function isInPaidGrace(turn: Turn, row: LeaseRow): boolean {
  const hasBegun = turn.member(row.lease).graceEndMono !== undefined
  return hasBegun && row.phase === LeasePhase.stopping && unpaidLeftMs(turn, row) > 0
}

/** The usage that a renewal may cover now. */
export function billableUnitMs(turn: Turn, row: LeaseRow): number {
  const { endingMono, graceEndMono } = turn.member(row.lease)
  if (graceEndMono === undefined) return elapsedUnitMs(turn, row)
  const ranMs = endingMono - (row.startedMono ?? endingMono)
  const savedMs = Math.min(turn.at.monoMs, graceEndMono) - endingMono
  return row.grant.units.length * (ranMs + billedGraceMs(savedMs))
}

/** Asks often, because the free part has used up most of the unpaid time, and only signed time is billed. */
export function askGraceRenewal(turn: Turn, row: LeaseRow): void {
  if (!isInPaidGrace(turn, row)) return
  const { lease, job, attempt, epoch } = row
  const unitMs = billableUnitMs(turn, row)
  if (unitMs > row.renewals.unitMs)
    turn.send(row.requester, { type: 'renewAsk', job, attempt, epoch, unitMs, inGrace: true })
  turn.setTimer(timerKey('late', lease), ASK_EVERY_MS)
}

/** The program has ended. Packing its output is not billed. */
export function onGraceOver(turn: Turn, { lease }: LeaseRow): void {
  const { graceEndMono } = turn.member(lease)
  if (graceEndMono !== undefined) turn.updateMember(lease, { graceEndMono: Math.min(graceEndMono, turn.at.monoMs) })
}

/** Adds the part of the grace period that the advance pays for, since it needs no renewal. */
export function withAdvancedGrace(turn: Turn, row: LeaseRow, usage: Usage): Usage {
  if (turn.member(row.lease).graceEndMono === undefined) return usage
  const { length } = row.grant.units
  const unitMs = Math.min(billableUnitMs(turn, row), length * advanceMs(turn, row))
  if (unitMs <= usage.unitMs) return usage
  return { ...usage, unitMs, endedAt: Math.max(usage.endedAt, usage.startedAt + Math.ceil(unitMs / length)) }
}
