/**
 * EASY backfilling (README, section 5.1). A large queued job claims its units. A job behind it starts only if, by the
 * time limits, that cannot delay the first claim.
 */
import { isGpu } from '../../fit/units.ts'
import { yieldsTo } from './precedence.ts'
import { MAX_SLOTS_PER_REQUESTER, MAX_WAITING } from '../../limits.ts'
import { isSameKind } from '../../market/turn.ts'
import type { PeerId, Refusal } from '../../messages/messages.ts'
import { maxTermOf, type ProviderSettings } from '../../provider-settings.ts'
import { allocate, sharedUnit, takenUnits } from '../allocation.ts'
import { LeasePhase, takesUnits } from '../lease-phases.ts'
import type { Reservation, Waiting } from '../queue-state.ts'
import type { LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'
import { rows, orphanInMs, termOf } from '../units.ts'
import { isClaimFresh, isFresh, isSameJob, queueOf, type QueueView, updateQueue } from '../waiting.ts'
import { dayMsOf, inServingOrder, isTrusted, wallMsOf } from './fair-share.ts'
import { type UnitInUse, isSlot } from '../../fit/slots.ts'
import { largerJobsAhead } from './waiting-order.ts'
import { isOverLimit } from './gpu-limit.ts'
import { hoursProblem } from '../hours.ts'

/** A claim that starts later than this keeps nothing free. */
const HORIZON_DAYS = 3

/** Records or renews a claim. It expires, so a requester that stays away blocks nobody. */
export function noteClaim(transition: Transition, claim: Waiting): void {
  if (!isTrusted(transition, claim)) return
  const others = queueOf(transition).claims.filter((each) => !isSameJob(each, claim))
  updateQueue(transition, { claims: [...others, claim].slice(-MAX_WAITING) })
}

/** The claims in force. */
export function claimsOf(view: QueueView): Waiting[] {
  const { waiting, claims } = queueOf(view)
  // A requester cannot tell how much of a CPU unit its job needs, so a job without GPUs claims by queueing.
  const implied = waiting.filter(
    (entry) => isFresh(view, entry) && entry.needs.gpus === undefined && !claims.some((each) => isSameJob(each, entry))
  )
  return [...claims.filter((claim) => isClaimFresh(view, claim)), ...implied].filter(
    (claim) =>
      !isAtSlotLimit(view, claim) && !isOverLimit(view, claim) && mayClaimAt(view, claim, claimMono(view, claim))
  )
}

function mayClaimAt(view: QueueView, { needs }: Waiting, mono: number): boolean {
  if (mono > view.at.monoMs + HORIZON_DAYS * dayMsOf(view)) return false
  return hoursProblem(settingsOf(view), needs, wallMsOf(view, mono)) === undefined
}

function settingsOf({ state }: QueueView): ProviderSettings {
  return state.live.settings as ProviderSettings
}

function termMs(view: QueueView, { needs, requester }: Pick<Waiting, 'needs' | 'requester'>): number {
  return Math.min(needs.termMs, maxTermOf(settingsOf(view), requester))
}

/** When a lease reaches its time limit, or can be evicted because its requester is away. */
export function limitMono(view: QueueView, row: LeaseRow): number {
  const { monoMs } = view.at
  if (row.phase === LeasePhase.stopping) return monoMs
  const termEndMono = (row.startedMono ?? row.heldMono) + termOf(row)
  return Math.max(monoMs, Math.min(termEndMono, monoMs + orphanInMs(view, row)))
}

/** The end of a lease as a queued job plans with it. */
function plannedEndMono(view: QueueView, entry: Waiting, row: LeaseRow): number {
  if (row.phase === LeasePhase.stopping || yieldsTo(view, entry, row)) return view.at.monoMs
  if (row.needs.isService === true) return Infinity
  // Small jobs without GPUs keep passing while older leases block this one anyway. That delays it by at most one round.
  const isOpenEnded = entry.needs.gpus === undefined && row.heldMono <= entry.sinceMono
  return isOpenEnded ? view.at.monoMs + termOf(row) : limitMono(view, row)
}

function takenAt(view: QueueView, entry: Waiting, mono: number): UnitInUse[] {
  const { monoMs } = view.at
  const reservations = queueOf(view).reservations.filter(
    (each) => !each.isClaimed && !isSameJob(each, entry) && monoMs + termMs(view, each) > mono
  )
  return takenUnits(view, reservations, (row) => plannedEndMono(view, entry, row) <= mono)
}

/** When the job fits at the latest, if no other job starts. */
function fitsByMono(view: QueueView, entry: Waiting): number {
  const ends = rows(view).flatMap((row) => (takesUnits(row.phase) ? plannedEndMono(view, entry, row) : []))
  const fitsAt = (mono: number): boolean => {
    const taken = takenUnits(view, [], (row) => plannedEndMono(view, entry, row) <= mono)
    return allocate(settingsOf(view), entry.needs, taken) !== undefined
  }
  return [view.at.monoMs, ...ends.sort((a, b) => a - b)].find(fitsAt) ?? Infinity
}

/** When a claim needs its units. A gang also waits for its other providers. */
function claimMono(view: QueueView, claim: Waiting): number {
  return Math.max(fitsByMono(view, claim), claim.askedMono + (claim.turn?.claimInMs ?? 0))
}

/**
 * The start of the first claim that would start later in the `changed` state, or Infinity. A requester may delay its
 * own claims.
 */
export function firstDelayedClaimMono(view: QueueView, changed: QueueView, requester: PeerId): number {
  const delayed = claimsOf(view)
    .filter((claim) => claim.requester !== requester)
    // As the oldest, a claim plans with the real end of every lease: see `plannedEndMono`.
    .map((claim) => ({ ...claim, sinceMono: -Infinity }))
    .filter((claim) => claimMono(changed, claim) > claimMono(view, claim))
  return Math.min(...delayed.map((claim) => claimMono(view, claim)))
}

/** The claims of the owner, friends and members that are served before this job, in order. */
function claimsAhead(view: QueueView, entry: Waiting, claims: readonly Waiting[]): Waiting[] {
  const others = claims.filter((claim) => !isSameJob(claim, entry))
  if (others.length === 0) return others
  const order = inServingOrder(view, [...others, entry])
  return order.includes(entry) ? order.slice(0, order.indexOf(entry)) : order
}

/** For how long the job may use these units, given the claims ahead of it. */
function backfillMs(view: QueueView, entry: Waiting, ahead: readonly Waiting[], units: readonly UnitInUse[]): number {
  const firstOfEachKind = ahead.filter((claim) => claim === ahead.find(({ needs }) => isSameKind(needs, claim.needs)))
  const limitsMs = firstOfEachKind.map((claim) => {
    const mono = claimMono(view, claim)
    // A map gains nothing from units for which it would have to return others.
    const workers = rows(view).filter(
      (row) =>
        row.requester === entry.requester &&
        isSameKind(row.needs, entry.needs) &&
        entry.needs.divisible === true &&
        yieldsTo(view, claim, row)
    )
    const taken = [...takenAt(view, claim, mono), ...workers.flatMap(({ grant }) => grant.units)]
    const isSpare = allocate(settingsOf(view), claim.needs, [...taken, ...units]) !== undefined
    return isSpare ? Infinity : mono - view.at.monoMs
  })
  return Math.min(...limitsMs)
}

/** Returns a predicate that is true if a job must wait even though these units are free. */
export function backfillRule(transition: Transition): (entry: Waiting, units: readonly UnitInUse[]) => boolean {
  let claims: Waiting[] | undefined
  return (entry, units) => {
    if (isAtSlotLimit(transition, entry) || isOverLimit(transition, entry)) return true
    // A job that asks for a total of GPUs may want more than were reserved for it.
    const covers = (reserved: Reservation): boolean =>
      isSameJob(reserved, entry) && units.length <= reserved.units.length
    if (queueOf(transition).reservations.some(covers)) return false
    claims ??= claimsOf(transition)
    if (claims.length === 0) return false
    const ahead = claimsAhead(transition, entry, claims)
    if (!isTrusted(transition, entry) && units.some(({ unit }) => isSlot(unit)))
      ahead.push(...largerJobsAhead(transition, entry, claims))
    return termMs(transition, entry) > Math.round(backfillMs(transition, entry, ahead, units))
  }
}

function isAtSlotLimit(view: QueueView, { requester, needs }: Waiting): boolean {
  if (requester === view.options.self || sharedUnit(settingsOf(view), needs) === undefined) return false
  const slots = rows(view).filter(
    (row) => row.requester === requester && takesUnits(row.phase) && !row.grant.units.some(isGpu)
  )
  return slots.length >= MAX_SLOTS_PER_REQUESTER
}

/** When a job could start here, and which time limit would let it start now. Strangers are told neither. */
export function outlookOf(view: QueueView, entry: Waiting): Pick<Refusal, 'startsInMs' | 'backfillMs'> {
  if (!isTrusted(view, entry) || isOverLimit(view, entry)) return {}
  const { needs } = entry
  const ahead = claimsAhead(view, entry, claimsOf(view))
  const afterClaimsMono = ahead
    .filter((claim) => isSameKind(claim.needs, needs))
    .reduce((mono, claim) => Math.max(mono, claimMono(view, claim)) + termMs(view, claim), 0)
  const startMono = Math.max(afterClaimsMono, fitsByMono(view, entry))
  const units = allocate(settingsOf(view), needs, takenUnits(view, queueOf(view).reservations))
  const freeMs = units === undefined ? 0 : Math.floor(backfillMs(view, entry, ahead, units))
  return {
    ...(mayClaimAt(view, entry, startMono) && { startsInMs: Math.ceil(startMono - view.at.monoMs) }),
    ...(freeMs > 0 && freeMs < termMs(view, entry) && { backfillMs: freeMs })
  }
}
