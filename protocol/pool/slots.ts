/**
 * Tracks a pool's slots (one per provider pod or Slurm allocation) from cluster listings and provider reports, and
 * releases those that are not needed.
 */
import { onLease } from './demand.ts'
import { DEMAND_TTL_MS, hasRecentReport, providersFor, type Slot, slotUseOf } from './state.ts'
import { type PoolTransition, reasonOf } from './transition.ts'
import type { ClusterSlot, PoolInput, ProviderReport } from './types.ts'

/** Failures expire, because without demand no successful start would ever clear them. */
const FAILURE_KEPT_MS = 3_600_000

export function onPoolInput(transition: PoolTransition, input: PoolInput): void {
  switch (input.type) {
    case 'listed':
      return onListed(transition, input.slots)
    case 'unavailable':
      return transition.update({ unavailable: input.reason })
    case 'startFailed':
      // If the start took effect anyway, the next listing restores the slot.
      transition.update({ slots: transition.state.slots.filter(({ slot }) => slot !== input.slot) })
      return transition.fail(input.reason)
    case 'reported':
      return onReported(transition, input.report)
  }
}

function onListed(transition: PoolTransition, listed: readonly ClusterSlot[]): void {
  const { state, nowMono, policy } = transition
  if (nowMono - (state.failure?.untilMono ?? nowMono) > FAILURE_KEPT_MS) transition.update({ failure: undefined })
  for (const vanished of transition.slots('starting').filter(({ slot }) => listed.every((each) => each.slot !== slot)))
    if (vanished.isAdopted !== true) transition.fail(withReason('a provider ended before it was ready', vanished))
  transition.update({
    isListed: true,
    unavailable: undefined,
    slots: listed.map((slot) => mergeListedSlot(transition, slot)),
    // After a restart, treat all slots as needed, so that waiting jobs have time to resend their demands.
    ...(!state.isListed && { neededMono: listed.map(() => nowMono) })
  })
  for (const slot of transition.state.slots) {
    const isLate = slotUseOf(slot, nowMono) === 'starting' && nowMono - slot.sinceMono > policy.startTimeoutMs
    if (isLate) transition.fail(withReason(`a provider did not start within ${policy.startTimeoutMs / 1000} s`, slot))
    if (slot.phase === 'failed' && slot.isStopped !== true) transition.fail(slot.reason || 'a provider has failed')
    if (slot.phase !== 'stopping' && (isLate || slot.phase === 'failed' || slot.isStopped === true))
      transition.stop(slot)
  }
  cancelSurplus(transition)
}

function mergeListedSlot({ state, nowMono }: PoolTransition, listed: ClusterSlot): Slot {
  const previous = state.slots.find(({ slot }) => slot === listed.slot)
  // A slot is adopted if it was already running when the pool discovered it.
  const freshSlot = { ...listed, sinceMono: nowMono, isAdopted: listed.phase === 'running' }
  if (previous === undefined) return freshSlot
  // The cluster replaces an evicted provider by itself. A listing can also lag behind a provider's first report.
  const hasRun = previous.provider !== undefined || previous.isAdopted === true
  const isReplaced =
    listed.phase === 'pending' && (previous.phase === 'stopping' || (hasRun && !hasRecentReport(previous, nowMono)))
  const { reason: _, isSuspended: __, ...previousWithoutReason } = previous
  return isReplaced && previous.isStopped !== true ? freshSlot : { ...previousWithoutReason, ...listed }
}

function onReported(transition: PoolTransition, { slot: number, ...report }: ProviderReport): void {
  const { state, nowMono } = transition
  for (const lease of report.leases) onLease(transition, lease)
  const previous = state.slots.find(({ slot }) => slot === number)
  if (previous === undefined || previous.isStopped === true) return
  const previousProvider = previous.provider?.peer === report.peer ? previous.provider : undefined
  const leases = report.leases.length > 0 ? report.leases : (previousProvider?.leases ?? [])
  const isUnleased = report.phase === 'idle' || (previousProvider?.isUnleased === true && report.leases.length === 0)
  const provider = {
    ...report,
    leases,
    heardMono: nowMono,
    isDraining: previousProvider?.isDraining ?? false,
    isUnleased
  }
  const wasStarting = slotUseOf(previous, nowMono) === 'starting'
  const slot = { ...previous, provider, sinceMono: wasStarting ? previous.sinceMono : nowMono }
  transition.replace(slot)
  if (report.phase === 'drained') return transition.stop(slot)
  if (provider.isDraining && report.phase !== 'draining') return transition.drain(slot)
  if (!wasStarting || report.phase === 'starting' || previous.isAdopted === true) return
  const isRecovered = previous.sinceMono >= (state.failure?.untilMono ?? 0)
  transition.update({ startMs: nowMono - previous.sinceMono, ...(isRecovered && { failure: undefined }) })
}

function withReason(text: string, slot: Slot): string {
  const reason = reasonOf(slot)
  return reason === undefined ? text : `${text}: ${reason}`
}

/**
 * Providers with only a hold (a short reservation, not yet a lease) do not count. A job also requests a hold at a spare
 * provider, which would otherwise keep an extra provider running.
 */
function countWorking(transition: PoolTransition): number {
  return transition.slots('busy').filter(({ provider }) => provider?.isUnleased !== true).length
}

export function recordNeededCount(transition: PoolTransition): void {
  const { demands, neededMono } = transition.state
  const needed = countWorking(transition) + providersFor(demands)
  transition.update({ neededMono: [...Array<number>(needed).fill(transition.nowMono), ...neededMono.slice(needed)] })
}

/**
 * The peak number of providers needed in the last `ms`. Unlike an idle timer per provider, it lets the pool shrink when
 * jobs rotate over its providers.
 */
function neededWithin({ state, nowMono, policy }: PoolTransition, ms: number): number {
  return Math.min(policy.max, state.neededMono.filter((mono) => nowMono - mono <= ms).length)
}

export function drainSurplus(transition: PoolTransition): void {
  const surplus =
    transition.slots('idle').length + countWorking(transition) - neededWithin(transition, transition.policy.idleMs)
  const idle = transition.slots('idle').toSorted((a, b) => b.slot - a.slot)
  for (const slot of idle.slice(0, Math.max(0, surplus))) transition.drain(slot)
}

/** Cancels surplus starts, newest first, so that the oldest keep their place in the cluster's queue. */
function cancelSurplus(transition: PoolTransition): void {
  const surplus =
    transition.slots('starting', 'idle').length + countWorking(transition) - neededWithin(transition, DEMAND_TTL_MS)
  const unready = transition
    .slots('starting')
    .filter(({ phase, provider }) => phase === 'pending' || provider !== undefined)
    .toSorted((a, b) => b.sinceMono - a.sinceMono)
  // A running provider may be about to accept a job, so it is drained rather than stopped.
  for (const slot of unready.slice(0, Math.max(0, surplus))) {
    if (slot.provider === undefined) transition.stop(slot)
    else transition.drain(slot)
  }
}
