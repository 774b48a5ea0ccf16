/**
 * Backfilling: when a packed job (one that takes a slot, a share of the CPU unit) may overtake a queued job that needs
 * more of the CPU unit than is free (README, section 6.3). If it always could, the large job would starve. If it never
 * could, a job queued behind an idle service would block the machine.
 */
import { isGpu } from '../../fit/units.ts'
import { MAX_SLOTS_PER_REQUESTER, WAITING_MS } from '../../limits.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import type { Requirements } from '../../messages/messages.ts'
import { allocate, sharedUnit, takenUnits } from '../allocation.ts'
import type { Attempt } from '../bids.ts'
import { takesUnits } from '../lease-phases.ts'
import type { Waiting } from '../queue-state.ts'
import type { Transition } from '../transition.ts'
import { rows } from '../units.ts'
import { isSameJob, queueOf } from '../waiting.ts'
import { isAhead, priorityOf } from './waiting-order.ts'

/** A queued job without GPUs. */
interface QueuedJob extends Waiting {
  fits: boolean
  priority: number
  /** The longest term of a job that may overtake this one. */
  passingTermMs: number
}

/** Returns a predicate that is true if a job must wait even though a slot is free. */
export function backfillRule(
  transition: Transition,
  settings: ProviderSettings
): (request: Attempt, needs: Requirements) => boolean {
  const { waiting, reservations } = queueOf(transition)
  let queued: QueuedJob[] | undefined
  return (request, needs) => {
    if (sharedUnit(settings, needs) === undefined) return false
    if (isAtSlotLimit(transition, request)) return true
    if (reservations.some((reservation) => isSameJob(reservation, request))) return false
    queued ??= queuedJobs(transition, settings)
    const ownEntry = waiting.find((entry) => isSameJob(entry, request)) ?? { ...request, needs, sinceMono: Infinity }
    const priority = priorityOf(transition, ownEntry)
    const isLarger = ({ packed, cpus, memoryMib }: Requirements): boolean =>
      packed !== true || cpus > needs.cpus || memoryMib > needs.memoryMib
    return queued.some((other) => {
      const isBefore = other.priority === priority && isAhead(transition, other, ownEntry)
      // The larger job goes first. Strangers are picked by lottery, so it could otherwise lose after the unit had
      // drained for it.
      if (other.fits) return isBefore && other.againMono === undefined && isLarger(other.needs)
      return (isBefore || other.priority > priority) && needs.termMs > other.passingTermMs
    })
  }
}

function isAtSlotLimit(transition: Transition, { requester }: Attempt): boolean {
  if (requester === transition.options.self) return false
  const requesterRows = rows(transition).filter(
    (row) => row.requester === requester && takesUnits(row.phase) && !row.grant.units.some(isGpu)
  )
  return requesterRows.length >= MAX_SLOTS_PER_REQUESTER
}

function queuedJobs(transition: Transition, settings: ProviderSettings): QueuedJob[] {
  const { waiting, reservations } = queueOf(transition)
  const taken = takenUnits(transition, reservations)
  return waiting
    .filter(({ askedMono }) => transition.at.monoMs - askedMono < WAITING_MS)
    .filter(
      (entry) => entry.needs.gpus === undefined && !(entry.needs.packed === true && isAtSlotLimit(transition, entry))
    )
    .map((entry) => ({
      ...entry,
      fits: allocate(settings, entry.needs, taken) !== undefined,
      priority: priorityOf(transition, entry),
      passingTermMs: maxOvertakingTermMs(transition, settings, entry)
    }))
}

/**
 * The longest term of a job that may overtake this entry. If leases older than the entry block it anyway, that is the
 * longest of their terms, and otherwise 0.
 */
function maxOvertakingTermMs(transition: Transition, settings: ProviderSettings, entry: Waiting): number {
  const olderLeases = rows(transition).filter(
    ({ phase, heldMono, grant }) => takesUnits(phase) && heldMono <= entry.sinceMono && !grant.units.some(isGpu)
  )
  const taken = olderLeases.flatMap(({ grant }) => grant.units)
  if (allocate(settings, entry.needs, taken) !== undefined) return 0
  return Math.max(0, ...olderLeases.map(({ needs }) => needs.termMs))
}
