/** Tells a lease's requester which queued jobs wait for its units (README, section 5.7). */
import { loadsPtx } from '../../fit/nvidia.ts'
import { fitsGpu, isGpu } from '../../fit/units.ts'
import { MAX_BUSY_MS } from '../../limits.ts'
import { sizeOf } from '../../market/turn.ts'
import type { Heartbeat, Rival } from '../../messages/messages.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { allocate, takenUnits } from '../allocation.ts'
import { LeasePhase } from '../lease-phases.ts'
import type { Waiting } from '../queue-state.ts'
import type { LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'
import { rows } from '../units.ts'
import { isFresh, isSameJob, queueOf, type QueueView } from '../waiting.ts'
import { backfillRule, claimsOf } from './backfill.ts'
import { inServingOrder, isTrusted, userOf } from './fair-share.ts'
import { isOverLimit } from './gpu-limit.ts'
import { heldByHolder, isDivisible, precedence } from './precedence.ts'
import { hasPriority } from './waiting-order.ts'

/** Keeps a heartbeat within its size limit. One that reports a failure has no room for rivals. */
const MAX_RIVALS = 8
/** Bounds the work for each heartbeat. */
const MAX_CONSIDERED = 32

/** The jobs that wait here, and those of other users that could use this lease's units. Undefined if no job could. */
export function contendersOf(view: QueueView, row: LeaseRow): { queued: Waiting[]; others: Waiting[] } | undefined {
  const { live } = view.state
  const { settings } = live
  if (settings?.offering !== true) return undefined
  const { waiting, claims } = queueOf(view)
  const queued = [...claims, ...waiting.filter((entry) => !claims.some((claim) => isSameJob(claim, entry)))].filter(
    (entry) => isFresh(view, entry) && !isOverLimit(view, entry)
  )
  const interested = queued.filter((entry) => couldUse(settings, entry, row))
  if (interested.length === 0) return undefined
  const holder = userOf(live, row.requester)
  return { queued, others: interested.filter(({ requester }) => userOf(live, requester) !== holder) }
}

export function contentionField(transition: Transition, row: LeaseRow): Pick<Heartbeat, 'contention'> {
  const { settings } = transition.state.live
  const contenders = contendersOf(transition, row)
  if (settings === undefined || contenders === undefined) return {}
  const { queued, others } = contenders
  const { claims } = queueOf(transition)
  const rivals = isDivisible(row) ? displacingRivals(transition, settings, row, queued) : []
  if (row.needs.maxNodes !== undefined)
    for (const entry of inOrder(transition, others))
      if (!needsClaim(transition, entry) || entry.needs.nodes === 1 || claims.includes(entry))
        rivals.push(...asRival(transition, entry, row))
  if (others.length + rivals.length === 0) return {}
  const room = transition.gang(row.lease)?.held === undefined ? MAX_RIVALS : 0
  return { contention: { jobs: others.length, rivals: rivals.slice(0, room) } }
}

function couldUse(settings: ProviderSettings, { needs }: Waiting, { grant }: LeaseRow): boolean {
  if (needs.gpus === undefined) return !grant.units.some(isGpu) || settings.units.every(isGpu)
  const oneGpu = needs.gpus.count === 1 ? needs.gpus : { ...needs.gpus, count: 1 }
  return grant.units.some(
    (unit) => fitsGpu(needs, oneGpu, unit) && loadsPtx(oneGpu, unit.compute, settings.versions.driver ?? '')
  )
}

function inOrder(transition: Transition, entries: Waiting[]): Waiting[] {
  const oldestFirst = entries.toSorted((a, b) => a.sinceMono - b.sinceMono)
  return [...new Set([...inServingOrder(transition, entries), ...oldestFirst])].slice(0, MAX_CONSIDERED)
}

/** Whether the job's requester chooses by a claim where room is made. */
function needsClaim(transition: Transition, entry: Waiting): boolean {
  const { needs, turn } = entry
  return isTrusted(transition, entry) && turn !== undefined && sizeOf(needs) > 1 && needs.divisible !== true
}

function asRival(transition: Transition, entry: Waiting, row: LeaseRow, promised = 0): Rival[] {
  const condition = precedence(transition, entry, row, promised)
  if (condition === undefined || (hasPriority(transition, row) && !hasPriority(transition, entry))) return []
  const ageMs = Math.round(transition.at.monoMs - entry.askedMono)
  return [{ job: entry.job, nodes: entry.needs.nodes, ageMs, ...condition }]
}

/** Picks for each queued job the divisible leases that would let it start, and returns those that `own` can serve. */
function displacingRivals(
  transition: Transition,
  settings: ProviderSettings,
  own: LeaseRow,
  queued: Waiting[]
): Rival[] {
  const divisible = rows(transition).filter(isDivisible)
  const held = new Map(divisible.map((row) => [row, heldByHolder(transition, row)]))
  const dueClaims = claimsOf(transition).filter(({ turn }) => (turn?.claimInMs ?? 0) <= MAX_BUSY_MS)
  const isHeldBack = backfillRule(transition)
  const picked = new Set<LeaseRow>()
  const promised = new Map<string, number>()
  const startable = queued.filter((entry) => !needsClaim(transition, entry) || dueClaims.includes(entry))
  return inOrder(transition, startable).flatMap((entry) => {
    const earlier = promised.get(entry.requester) ?? 0
    const left = (row: LeaseRow): number =>
      (held.get(row) ?? 0) - [...picked].filter(({ requester }) => requester === row.requester).length
    const unitsWithout = (ended: LeaseRow[]) =>
      allocate(
        settings,
        entry.needs,
        takenUnits(transition, [], (row) => row.phase === LeasePhase.stopping || ended.includes(row))
      )
    // The first leases are spared if possible: those picked already, those of users who hold little, the youngest.
    const candidates = divisible
      .filter((row) => asRival(transition, entry, row, earlier).length > 0)
      .sort((a, b) => Number(picked.has(b)) - Number(picked.has(a)) || left(a) - left(b) || b.epoch - a.epoch)
    const needed = candidates.reduce((kept, row) => {
      const fewer = kept.filter((each) => each !== row)
      return unitsWithout(fewer) === undefined ? kept : fewer
    }, candidates)
    const units = unitsWithout(needed)
    if (units === undefined || isHeldBack(entry, units)) return []
    for (const row of needed) picked.add(row)
    promised.set(entry.requester, earlier + units.length)
    // Only the map knows which of its equivalent workers is free first.
    const mine = needed.filter(({ requester }) => requester === own.requester)
    const self = candidates.find(({ lease }) => lease === own.lease)
    if (self === undefined || mine.length === 0) return []
    const canReplace = (row: LeaseRow): boolean => unitsWithout(needed.with(needed.indexOf(row), self)) !== undefined
    if (!mine.includes(self) && !mine.every(canReplace)) return []
    return asRival(transition, entry, own, earlier).map((rival) => ({ ...rival, leaseCount: mine.length }))
  })
}
