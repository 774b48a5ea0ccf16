/**
 * Handles demands (waiting jobs' requests to a pool for providers), and starts providers for them. Each provider
 * occupies a numbered slot. `transition.calls` collects the jobs that are sent a Free message, which tells them to
 * resend their offer.
 */
import type { PeerId } from '../messages/messages.ts'
import type { PoolStatus } from '../messages/pool.ts'
import { type Demand, DEMAND_TTL_MS, nextBackoff, providersFor } from './state.ts'
import type { PoolTransition } from './transition.ts'

/** How long idle providers stay reserved for the job that requested them. */
const IDLE_RESERVATION_MS = 120_000
/** A Free message can race with the job's next offer, so it is resent for this long. */
const RESEND_FREE_MS = 3000
const MAX_UNUSED_BACKOFF_MS = 3_600_000
const MAX_BACKOFF_ENTRIES = 1024
const MAX_REASON_CHARS = 1000

type Attempt = Pick<Demand, 'requester' | 'job' | 'attempt'>

/** A job attempt that needs providers. `share` is the fraction of a provider that one node of the job takes. */
export type PoolRequest = Attempt & { share: number }

export function statusFor(transition: PoolTransition, request: PoolRequest): PoolStatus {
  const { policy, state } = transition
  const delayMs = backoffLeftMs(transition, request.requester)
  const delayReason =
    delayMs > 0 ? 'it backs off, because your last job did not use the providers that it asked for' : undefined
  const isTooLate = delayMs > policy.startTimeoutMs
  const problem = transition.problem ?? (isTooLate ? `${delayReason}; retry in ${Math.ceil(delayMs / 60_000)} min` : '')
  return {
    type: 'poolStatus',
    job: request.job,
    attempt: request.attempt,
    idle: transition.peers('idle'),
    busy: transition.peers('busy'),
    room: isTooLate ? 0 : availableProviders(transition, request),
    expectedMs: state.startMs + delayMs,
    timeoutMs: policy.startTimeoutMs,
    pending: oneLine(delayReason ?? transition.pending ?? ''),
    problem: oneLine(problem)
  }
}

function oneLine(reason: string): string {
  const line = reason.replaceAll(/\p{Cc}+/gu, ' ')
  return line.length <= MAX_REASON_CHARS ? line : `${line.slice(0, MAX_REASON_CHARS)}…`
}

/**
 * How many providers are left for a job after earlier demands. If none can be started, only idle and starting ones
 * count.
 */
function availableProviders(transition: PoolTransition, { job, share }: PoolRequest): number {
  const { demands } = transition.state
  const at = demands.findIndex((each) => each.job === job)
  const taken = providersFor([...(at < 0 ? demands : demands.slice(0, at)), { providers: share }]) - 1
  const free =
    transition.problem === undefined
      ? transition.policy.max - transition.slots('busy').length
      : transition.slots('starting', 'idle').length
  return Math.max(0, free - taken)
}

/**
 * Handles a demand for `count` nodes. Only demands start providers, so nothing starts for a job that has stopped
 * sending them.
 */
export function onDemand(
  transition: PoolTransition,
  request: PoolRequest,
  count: number,
  expiring: readonly PeerId[]
): void {
  const { requester, job, attempt, share } = request
  const { demands, slots } = transition.state
  const existing = demands.find((each) => each.job === job)
  const knownAttempts = [...demands, ...slots.flatMap(({ provider }) => provider?.leases ?? [])]
  if (knownAttempts.some((each) => each.job === job && each.attempt > attempt)) return
  if (count === 0) return existing && dropUnused(transition, existing)
  if (
    count > availableProviders(transition, request) ||
    (existing === undefined && backoffLeftMs(transition, requester) > 0)
  )
    return
  const demand = { ...existing, requester, job, attempt, providers: count * share, heardMono: transition.nowMono }
  transition.update({
    demands: existing === undefined ? [...demands, demand] : demands.with(demands.indexOf(existing), demand)
  })
  if (demand.readyMono !== undefined && transition.nowMono - demand.readyMono < RESEND_FREE_MS)
    transition.calls.push(demand)
  // Replace an expiring provider only if it has been used. Otherwise its replacement would have no more time.
  for (const slot of transition.slots('idle')) {
    const { peer = '', leases = [] } = slot.provider ?? {}
    if (expiring.includes(peer) && (leases.length > 0 || slot.isAdopted === true)) transition.drain(slot)
  }
  startMissing(transition)
}

function startMissing(transition: PoolTransition): void {
  const { isListed, demands, slots } = transition.state
  if (!isListed || transition.problem !== undefined) return
  const { max } = transition.policy
  const missing = Math.min(providersFor(demands) - transition.slots('starting', 'idle').length, max - slots.length)
  const emptySlots = [...Array(max).keys()].filter((number) => slots.every(({ slot }) => slot !== number))
  for (const slot of emptySlots.slice(0, Math.max(0, missing))) {
    transition.update({ slots: [...transition.state.slots, { slot, phase: 'pending', sinceMono: transition.nowMono }] })
    transition.actions.push({ type: 'start', slot })
  }
}

export function onLease(transition: PoolTransition, { requester, job, attempt }: Attempt): void {
  transition.update({
    demands: transition.state.demands.filter((each) => each.job !== job || each.attempt > attempt),
    unused: transition.state.unused.filter((each) => each.requester !== requester)
  })
}

/** Drops expired demands, and notifies the jobs whose providers are ready. */
export function settleDemands(transition: PoolTransition): void {
  const { nowMono } = transition
  for (const demand of transition.state.demands) {
    const { heardMono, readyMono = nowMono } = demand
    if (nowMono - heardMono > DEMAND_TTL_MS || nowMono - readyMono > IDLE_RESERVATION_MS) dropUnused(transition, demand)
  }
  const idle = transition.slots('idle').length
  const supply = transition.problem === undefined ? Infinity : transition.slots('starting', 'idle').length
  const demands: Demand[] = []
  for (const demand of transition.state.demands) {
    const needed = providersFor([...demands, demand])
    // A demand that the cluster cannot meet causes no backoff. Its requester is notified so that it learns the cause.
    if (needed > supply || (needed <= idle && demand.readyMono === undefined)) transition.calls.push(demand)
    if (needed <= supply)
      demands.push({ ...demand, readyMono: needed > idle ? undefined : (demand.readyMono ?? nowMono) })
  }
  transition.update({ demands })
}

/** Drops a demand that led to no lease, and backs off its requester. */
function dropUnused(transition: PoolTransition, demand: Demand): void {
  const { demands, unused, slots } = transition.state
  const { requester } = demand
  transition.update({ demands: demands.filter((each) => each !== demand) })
  // No backoff for a requester that has used the pool: maps and studies normally end by canceling queued workers.
  if (slots.some(({ provider }) => provider?.leases.some((lease) => lease.requester === requester))) return
  const existing = unused.find((each) => each.requester === requester)
  const backoff = { ...nextBackoff(existing, transition.nowMono, MAX_UNUSED_BACKOFF_MS), requester }
  transition.update({ unused: [...unused.filter((each) => each !== existing), backoff].slice(-MAX_BACKOFF_ENTRIES) })
}

function backoffLeftMs({ state, nowMono }: PoolTransition, requester: PeerId): number {
  return Math.max(0, (state.unused.find((each) => each.requester === requester)?.untilMono ?? 0) - nowMono)
}
