/** Follows a pool's slots through what the cluster and the providers report, and releases those that are not needed. */
import { onLease } from './demand.ts'
import { DEMAND_TTL_MS, isHeard, providersFor, type Slot, useOf } from './state.ts'
import { type PoolTurn, reasonOf } from './turn.ts'
import type { ClusterSlot, PoolInput, ProviderReport } from './types.ts'

/** Failures expire, because without demand no successful start would ever clear them. */
const FAILURE_KEPT_MS = 3_600_000

export function onPoolInput(turn: PoolTurn, input: PoolInput): void {
  switch (input.type) {
    case 'listed':
      return onListed(turn, input.slots)
    case 'unavailable':
      return turn.update({ unavailable: input.reason })
    case 'startFailed':
      // If the request took effect all the same, the next listing has the slot again.
      turn.update({ slots: turn.state.slots.filter(({ slot }) => slot !== input.slot) })
      return turn.fail(input.reason)
    case 'reported':
      return onReported(turn, input.report)
  }
}

function onListed(turn: PoolTurn, listed: readonly ClusterSlot[]): void {
  const { state, nowMono, policy } = turn
  if (nowMono - (state.failure?.untilMono ?? nowMono) > FAILURE_KEPT_MS) turn.update({ failure: undefined })
  for (const gone of turn.slots('starting').filter(({ slot }) => listed.every((each) => each.slot !== slot)))
    if (gone.isAdopted !== true) turn.fail(withReason('a provider ended before it was ready', gone))
  turn.update({
    isListed: true,
    unavailable: undefined,
    slots: listed.map((slot) => merged(turn, slot)),
    // After a restart, waiting jobs get the time to repeat their demands.
    ...(!state.isListed && { neededMono: listed.map(() => nowMono) })
  })
  for (const slot of turn.state.slots) {
    const isLate = useOf(slot, nowMono) === 'starting' && nowMono - slot.sinceMono > policy.startTimeoutMs
    if (isLate) turn.fail(withReason(`a provider did not start within ${policy.startTimeoutMs / 1000} s`, slot))
    if (slot.phase === 'failed' && slot.isStopped !== true) turn.fail(slot.reason || 'a provider has failed')
    if (slot.phase !== 'stopping' && (isLate || slot.phase === 'failed' || slot.isStopped === true)) turn.stop(slot)
  }
  cancelSurplus(turn)
}

function merged({ state, nowMono }: PoolTurn, listed: ClusterSlot): Slot {
  const before = state.slots.find(({ slot }) => slot === listed.slot)
  const found = { ...listed, sinceMono: nowMono, isAdopted: listed.phase === 'running' }
  if (before === undefined) return found
  // The cluster replaces an evicted provider by itself. A listing can also lag behind a provider's first report.
  const hasRun = before.provider !== undefined || before.isAdopted === true
  const isReplaced =
    listed.phase === 'pending' && (before.phase === 'stopping' || (hasRun && !isHeard(before, nowMono)))
  const { reason: _, ...kept } = before
  return isReplaced && before.isStopped !== true ? found : { ...kept, ...listed }
}

function onReported(turn: PoolTurn, { slot: number, ...report }: ProviderReport): void {
  const { state, nowMono } = turn
  for (const lease of report.leases) onLease(turn, lease)
  const before = state.slots.find(({ slot }) => slot === number)
  if (before === undefined || before.isStopped === true) return
  const known = before.provider?.peer === report.peer ? before.provider : undefined
  const leases = report.leases.length > 0 ? report.leases : (known?.leases ?? [])
  const isUnleased = report.phase === 'idle' || (known?.isUnleased === true && report.leases.length === 0)
  const provider = { ...report, leases, heardMono: nowMono, isDraining: known?.isDraining ?? false, isUnleased }
  const wasStarting = useOf(before, nowMono) === 'starting'
  const slot = { ...before, provider, sinceMono: wasStarting ? before.sinceMono : nowMono }
  turn.replace(slot)
  if (report.phase === 'drained') return turn.stop(slot)
  if (provider.isDraining && report.phase !== 'draining') return turn.drain(slot)
  if (!wasStarting || report.phase === 'starting' || before.isAdopted === true) return
  const isRecovered = before.sinceMono >= (state.failure?.untilMono ?? 0)
  turn.update({ startMs: nowMono - before.sinceMono, ...(isRecovered && { failure: undefined }) })
}

function withReason(text: string, slot: Slot): string {
  const reason = reasonOf(slot)
  return reason === undefined ? text : `${text}: ${reason}`
}

/** Providers with only a hold do not count, or each job's spare Award would keep an extra provider running. */
function countWorking(turn: PoolTurn): number {
  return turn.slots('busy').filter(({ provider }) => provider?.isUnleased !== true).length
}

export function noteNeed(turn: PoolTurn): void {
  const { demands, neededMono } = turn.state
  const needed = countWorking(turn) + providersFor(demands)
  turn.update({ neededMono: [...Array<number>(needed).fill(turn.nowMono), ...neededMono.slice(needed)] })
}

/**
 * The peak number of providers needed in the last `ms`. Unlike an idle timer per provider, it lets the pool shrink when
 * jobs rotate over its providers.
 */
function neededWithin({ state, nowMono, policy }: PoolTurn, ms: number): number {
  return Math.min(policy.max, state.neededMono.filter((mono) => nowMono - mono <= ms).length)
}

export function drainSurplus(turn: PoolTurn): void {
  const surplus = turn.slots('idle').length + countWorking(turn) - neededWithin(turn, turn.policy.idleMs)
  const idle = turn.slots('idle').toSorted((a, b) => b.slot - a.slot)
  for (const slot of idle.slice(0, Math.max(0, surplus))) turn.drain(slot)
}

/** Cancels surplus starts, newest first, so that the oldest keep their place in the cluster's queue. */
function cancelSurplus(turn: PoolTurn): void {
  const surplus = turn.slots('starting', 'idle').length + countWorking(turn) - neededWithin(turn, DEMAND_TTL_MS)
  const unready = turn
    .slots('starting')
    .filter(({ phase, provider }) => phase === 'pending' || provider !== undefined)
    .toSorted((a, b) => b.sinceMono - a.sinceMono)
  // A running provider may be about to accept a job, so it is drained rather than stopped.
  for (const slot of unready.slice(0, Math.max(0, surplus))) {
    if (slot.provider === undefined) turn.stop(slot)
    else turn.drain(slot)
  }
}
