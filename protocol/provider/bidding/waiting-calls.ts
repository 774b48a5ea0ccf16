/**
 * Calls those that wait once there are units for them, one after the other, and keeps the units for who was called
 * (README, section 5.1).
 */
import { CALL_MS } from '../../limits.ts'
import type { ProviderSettings } from '../../machine.ts'
import { selectUnits } from '../../fit/units.ts'
import type { JobOffer, MessageOf, Refusal, Requirements, UnitOffer } from '../../messages/messages.ts'
import { freeUnits } from '../units.ts'
import { type Attempt, type Introducer, leaseKey } from '../state.ts'
import { settled, withRun } from '../strangers-share.ts'
import { timerKey, type Turn } from '../turn.ts'
import {
  type Call,
  countWaiting,
  dequeue,
  enqueue,
  expectAgain,
  forgetOld,
  isSameJob,
  lineOf,
  updateLine,
  type Waiting
} from '../waiting.ts'
import { firstOf, isAtHome, type Next } from './waiting-order.ts'

/**
 * One of an older version cannot be called. While it is the next one, it is asked to come back after this time for each
 * peer in line. So it is there for its share of the units that become free, and its offers do not fill the network.
 */
const COME_AGAIN_MS = 1_500
/** How late such a requester may be. */
const LATE_MS = 500

/** Calls whoever comes next, for as long as there are units for them. Runs after every turn, so no unit stays idle. */
export function callWaiting(turn: Turn): void {
  const { settings, line } = turn.state.live
  if (settings === undefined || line === undefined) return
  const share = settled(turn, line.share)
  if (share !== line.share) updateLine(turn, { share })
  if (line.waiting.length === 0 && line.calls.length === 0) return
  forgetOld(turn)
  if (!settings.offering) return
  for (let next = nextFor(turn, settings); next !== undefined; next = nextFor(turn, settings))
    call(turn, settings, next)
}

function nextFor(turn: Turn, settings: ProviderSettings): Next | undefined {
  const { waiting, calls } = lineOf(turn)
  if (waiting.length === 0) return undefined
  const kept = new Set(calls.flatMap(({ units }) => units))
  const free = freeUnits(turn, settings).filter(({ unit }) => !kept.has(unit))
  if (free.length === 0) return undefined
  return firstOf(
    turn,
    waiting.filter((entry) => isThere(turn, entry) && selectUnits(entry.needs, free, settings.units) !== undefined)
  )
}

/** Whether a requester can be called, or will ask again while units would be kept for it. */
function isThere({ at }: Turn, { againMono }: Waiting): boolean {
  if (againMono === undefined) return true
  return againMono <= at.monoMs + CALL_MS - LATE_MS && againMono > at.monoMs - LATE_MS
}

function call(turn: Turn, settings: ProviderSettings, { entry, isShare, introduced }: Next): void {
  const { requester, job, attempt, needs, againMono } = entry
  const { calls, waiting, draw } = lineOf(turn)
  // One that could not be called keeps its place until it comes.
  const isFirst = firstOf(turn, waiting)?.entry === entry
  const kept = new Set(calls.flatMap(({ units }) => units))
  const free = freeUnits(turn, settings).filter(({ unit }) => !kept.has(unit))
  const units = (selectUnits(needs, free, settings.units) ?? []).map(({ unit }) => unit)
  const untilMono = turn.at.monoMs + CALL_MS
  dequeue(turn, entry)
  const made: Call = { requester, job, attempt, needs, units, untilMono, isShare, introduced, hasCome: false }
  updateLine(turn, { calls: [...calls, made], draw: isFirst ? String(turn.at.rng.uint32()) : draw })
  if (againMono === undefined) turn.send(requester, { type: 'free', job, attempt })
  turn.setTimer(timerKey('call', leaseKey(job, attempt)), CALL_MS)
  turn.effects.push({ type: 'emit', event: { event: 'waiting:called', job, attempt, peer: requester, units } })
}

/** The one that was called needs no units any more. The next one is called after this turn. */
export function onFreeRefused(turn: Turn, { from, body }: MessageOf<'refusal'>): void {
  const { calls } = lineOf(turn)
  const left = calls.filter((each) => !isSameJob(each, { requester: from, job: body.job }))
  if (left.length < calls.length) updateLine(turn, { calls: left })
}

/**
 * Puts a requester in line that is refused because all fitting units are taken. Returns what its Refusal says of that.
 */
export function waitInLine(turn: Turn, asking: Attempt, offer: JobOffer, retryAfterMs: number): Partial<Refusal> {
  const entry = enqueue(turn, asking, offer)
  if (entry === undefined) return {}
  const line = countWaiting(turn)
  if (entry.againMono === undefined) return { line }
  const isNext = firstOf(turn, lineOf(turn).waiting)?.entry === entry
  const afterMs = isNext ? Math.min(retryAfterMs, COME_AGAIN_MS * line) : retryAfterMs
  expectAgain(turn, entry, afterMs)
  return { retryAfterMs: afterMs }
}

/**
 * The units that an attempt can get of these: those that are kept for others are left out. Nothing is kept from this
 * machine's owner and her friends. Gangs do not keep units from each other: two of them could wait for each other's for
 * ever, so their hashes decide (README, section 6).
 */
export function withoutKept(turn: Turn, asking: Attempt, needs: Requirements, units: UnitOffer[]): UnitOffer[] {
  const { calls } = lineOf(turn)
  if (calls.length === 0) return units
  const isHome = isAtHome(turn, asking.requester)
  const binding = calls.filter(
    (each) =>
      each.untilMono > turn.at.monoMs &&
      !isSameJob(each, asking) &&
      !(isHome && !isAtHome(turn, each.requester)) &&
      !(needs.nodes > 1 && each.needs.nodes > 1)
  )
  const kept = new Set(binding.flatMap((each) => each.units))
  return kept.size === 0 ? units : units.filter(({ unit }) => !kept.has(unit))
}

/** How long units are still kept for others, for each call. */
export function keptMs(turn: Turn): number[] {
  return lineOf(turn).calls.map(({ untilMono }) => Math.max(1, untilMono - turn.at.monoMs))
}

/**
 * A requester gets a hold, so it waits no more. A stranger's run counts from now on. Returns who has introduced it, if that is
 * why it was called.
 */
export function endWait(turn: Turn, asking: Attempt): Introducer | undefined {
  if (turn.state.live.line === undefined) return undefined
  dequeue(turn, asking)
  const { calls, share } = lineOf(turn)
  const called = calls.find((each) => isSameJob(each, asking))
  if (called === undefined) return undefined
  const lease = leaseKey(asking.job, asking.attempt)
  updateLine(turn, {
    calls: calls.map((each) => (each === called ? { ...each, hasCome: true } : each)),
    ...(called.isShare ? { share: withRun(share, lease, called.needs) } : {})
  })
  return called.introduced
}
