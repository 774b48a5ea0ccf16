/** The owner takes units back from guests for one of her queued jobs (README, section 6.5). */
import { MAX_GRACE_MS } from '../../limits.ts'
import { EndCause, type JobId, type PeerId, ReasonCode, type UnitOffer } from '../../messages/messages.ts'
import { allocate, takenUnits } from '../allocation.ts'
import { maxTermOf } from '../../provider-settings.ts'
import { needsProblem } from '../bidding/offer.ts'
import { hoursProblem } from '../hours.ts'
import { LeasePhase, takesUnits } from '../lease-phases.ts'
import type { Waiting } from '../queue-state.ts'
import { endLeases } from '../release.ts'
import { leaseKey, type LeaseRow, type ProviderState } from '../state.ts'
import { timerKey, type Transition } from '../transition.ts'
import { dequeue, isSameJob, queueOf, updateQueue } from '../waiting.ts'
import { sizeOf } from '../../market/turn.ts'

/** How long guests may take to save and pack their work before the units are no longer kept for the owner. */
const STOPPING_MS = MAX_GRACE_MS + 3_600_000
/** Longer than other reservations, because guests were stopped for this one. */
const CALLED_MS = 15_000

export type ReclaimProblem = 'closed' | 'multiNode' | 'noRoom'

function isOwner({ live }: ProviderState, self: PeerId, requester: PeerId): boolean {
  return requester === self || live.settings?.owners?.includes(requester) === true
}

export function ownQueuedJobs(state: ProviderState, self: PeerId): Waiting[] {
  return state.live.queue?.waiting.filter(({ requester }) => isOwner(state, self, requester)) ?? []
}

/** The guests that must stop for this job, none of which could be spared, and the units that it then gets. */
export function planReclaim(
  state: ProviderState,
  self: PeerId,
  entry: Waiting,
  wallMs: number
): { guests: LeaseRow[]; units: UnitOffer[] } | ReclaimProblem {
  const { settings, queue } = state.live
  if (settings?.offering !== true) return 'closed'
  // Nothing keeps the other providers free while the guests save their work.
  if (entry.needs.nodes > 1) return 'multiNode'
  const maxTermMs = maxTermOf(settings, entry.requester)
  if (needsProblem(settings, entry.needs, maxTermMs) ?? hoursProblem(settings, entry.needs, wallMs)) return 'noRoom'
  const active = Object.values(state.table.leases).filter(
    ({ phase }) => takesUnits(phase) && phase !== LeasePhase.stopping
  )
  const reserved = (queue?.reservations ?? [])
    .filter((each) => isOwner(state, self, each.requester) && !each.isClaimed && !isSameJob(each, entry))
    .flatMap(({ units, needs: { cpus, memoryMib } }) => units.map((unit) => ({ unit, cpus, memoryMib })))
  const unitsWithout = (stopped: LeaseRow[]): UnitOffer[] | undefined =>
    allocate({ ...settings, testing: [] }, entry.needs, [
      ...reserved,
      ...active.flatMap((row) => (stopped.includes(row) ? [] : row.grant.units))
    ])
  const candidates = active.filter(({ requester }) => !isOwner(state, self, requester)).sort(byLeastLoss)
  const workers = candidates.filter(({ needs }) => needs.divisible === true)
  const choices = [workers, ...candidates.map((row) => [row])]
  let guests = choices.find((rows) => unitsWithout(rows) !== undefined) ?? candidates
  for (const spared of guests.toReversed()) {
    const others = guests.filter((row) => row !== spared)
    if (unitsWithout(others) !== undefined) guests = others
  }
  const units = unitsWithout(guests)
  return units === undefined ? 'noRoom' : { guests, units }
}

/** Map workers first, then small jobs, then those that can restart, then the youngest. */
function byLeastLoss(a: LeaseRow, b: LeaseRow): number {
  const size = ({ needs }: LeaseRow): number => (needs.divisible === true ? 0 : sizeOf(needs))
  return size(a) - size(b) || Math.sign(b.needs.minNodes) - Math.sign(a.needs.minNodes) || b.heldMono - a.heldMono
}

/** Stops the guests. All units are reserved at once, since they become free one by one. */
export function reclaim(transition: Transition, job: JobId): void {
  const { state, options, at } = transition
  const entry = ownQueuedJobs(state, options.self).find((each) => each.job === job)
  if (entry === undefined) return
  const plan = planReclaim(state, options.self, entry, at.wallMs)
  if (typeof plan === 'string') return
  const { requester, attempt, needs } = entry
  const units = plan.units.map(({ unit }) => unit)
  const others = queueOf(transition).reservations.filter(
    (each) => !isSameJob(each, entry) && !each.units.some((unit) => units.includes(unit))
  )
  const terms = { untilMono: at.monoMs + STOPPING_MS, isShare: false, isClaimed: false, reclaim: 'stopping' } as const
  updateQueue(transition, { reservations: [...others, { requester, job, attempt, needs, units, ...terms }] })
  for (const guest of plan.guests)
    endLeases(transition, { cause: EndCause.withdrawn, job: guest.job, reasonCode: ReasonCode.reclaimed })
}

/** Calls the owner's job once it fits. If it has left the queue, its reservation only runs out. */
export function settleReclaims(transition: Transition): void {
  const { settings, queue } = transition.state.live
  if (settings?.offering !== true || queue === undefined) return
  for (const reserved of queue.reservations.filter((each) => each.reclaim === 'stopping')) {
    const entry = queue.waiting.find((each) => isSameJob(each, reserved))
    const others = queueOf(transition).reservations.filter((each) => each !== reserved)
    const free = allocate(settings, reserved.needs, takenUnits(transition, others))
    if (entry !== undefined && free === undefined) continue
    const { requester, job, attempt } = entry ?? reserved
    const units = free?.map(({ unit }) => unit) ?? reserved.units
    const untilMono = transition.at.monoMs + CALLED_MS
    dequeue(transition, reserved)
    updateQueue(transition, {
      reservations: [...others, { ...reserved, attempt, units, untilMono, reclaim: 'called' }]
    })
    transition.setTimer(timerKey('call', leaseKey(job, attempt)), CALLED_MS)
    if (entry !== undefined) transition.send(requester, { type: 'free', job, attempt })
  }
}
