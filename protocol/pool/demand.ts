/** What waiting jobs ask of a pool, and the providers that it starts for them. */
import type { PeerId } from '../messages/messages.ts'
import type { PoolStatus } from '../messages/pool.ts'
import { type Demand, DEMAND_TTL_MS, nextBackoff, providersFor } from './state.ts'
import type { PoolTurn } from './turn.ts'

/** How long idle providers wait for the job that asked for them. */
const CLAIM_MS = 120_000
/** Free can race with the job's next offer, so it is repeated for this long. */
const RESEND_FREE_MS = 3000
const MAX_UNUSED_BACKOFF_MS = 3_600_000
const MAX_UNUSED = 1024
const MAX_REASON_CHARS = 1000

type Attempt = Pick<Demand, 'requester' | 'job' | 'attempt'>

/** `share` is the part of a provider that one node of the job takes. */
export type Asking = Attempt & { share: number }

export function statusFor(turn: PoolTurn, asking: Asking): PoolStatus {
  const { policy, state } = turn
  const delayMs = backoffLeftMs(turn, asking.requester)
  const delay =
    delayMs > 0 ? 'it backs off, because your last job did not use the providers that it asked for' : undefined
  const isTooLate = delayMs > policy.startTimeoutMs
  const problem = turn.problem ?? (isTooLate ? `${delay}; retry in ${Math.ceil(delayMs / 60_000)} min` : '')
  return {
    type: 'poolStatus',
    job: asking.job,
    attempt: asking.attempt,
    idle: turn.peers('idle'),
    busy: turn.peers('busy'),
    room: isTooLate ? 0 : roomFor(turn, asking),
    expectedMs: state.startMs + delayMs,
    timeoutMs: policy.startTimeoutMs,
    pending: oneLine(delay ?? turn.pending ?? ''),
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
function roomFor(turn: PoolTurn, { job, share }: Asking): number {
  const { demands } = turn.state
  const at = demands.findIndex((each) => each.job === job)
  const taken = providersFor([...(at < 0 ? demands : demands.slice(0, at)), { providers: share }]) - 1
  const free =
    turn.problem === undefined ? turn.policy.max - turn.slots('busy').length : turn.slots('starting', 'idle').length
  return Math.max(0, free - taken)
}

/** Only a demand starts providers, so nothing starts for a job that has stopped asking. */
export function onDemand(turn: PoolTurn, asking: Asking, count: number, expiring: readonly PeerId[]): void {
  const { requester, job, attempt, share } = asking
  const { demands, slots } = turn.state
  const before = demands.find((each) => each.job === job)
  const later = [...demands, ...slots.flatMap(({ provider }) => provider?.leases ?? [])]
  if (later.some((each) => each.job === job && each.attempt > attempt)) return
  if (count === 0) return before && dropUnused(turn, before)
  if (count > roomFor(turn, asking) || (before === undefined && backoffLeftMs(turn, requester) > 0)) return
  const demand = { ...before, requester, job, attempt, providers: count * share, heardMono: turn.nowMono }
  turn.update({ demands: before === undefined ? [...demands, demand] : demands.with(demands.indexOf(before), demand) })
  if (demand.readyMono !== undefined && turn.nowMono - demand.readyMono < RESEND_FREE_MS) turn.calls.push(demand)
  // Replace an expiring provider only if it has been used. Otherwise its replacement would have no more time.
  for (const slot of turn.slots('idle')) {
    const { peer = '', leases = [] } = slot.provider ?? {}
    if (expiring.includes(peer) && (leases.length > 0 || slot.isAdopted === true)) turn.drain(slot)
  }
  startMissing(turn)
}

function startMissing(turn: PoolTurn): void {
  const { isListed, demands, slots } = turn.state
  if (!isListed || turn.problem !== undefined) return
  const { max } = turn.policy
  const missing = Math.min(providersFor(demands) - turn.slots('starting', 'idle').length, max - slots.length)
  const empty = [...Array(max).keys()].filter((number) => slots.every(({ slot }) => slot !== number))
  for (const slot of empty.slice(0, Math.max(0, missing))) {
    turn.update({ slots: [...turn.state.slots, { slot, phase: 'pending', sinceMono: turn.nowMono }] })
    turn.actions.push({ type: 'start', slot })
  }
}

export function onLease(turn: PoolTurn, { requester, job, attempt }: Attempt): void {
  turn.update({
    demands: turn.state.demands.filter((each) => each.job !== job || each.attempt > attempt),
    unused: turn.state.unused.filter((each) => each.requester !== requester)
  })
}

/** Drops expired demands, and notifies the jobs whose providers are ready. */
export function settleDemands(turn: PoolTurn): void {
  const { nowMono } = turn
  for (const demand of turn.state.demands) {
    const { heardMono, readyMono = nowMono } = demand
    if (nowMono - heardMono > DEMAND_TTL_MS || nowMono - readyMono > CLAIM_MS) dropUnused(turn, demand)
  }
  const idle = turn.slots('idle').length
  const supply = turn.problem === undefined ? Infinity : turn.slots('starting', 'idle').length
  const demands: Demand[] = []
  for (const demand of turn.state.demands) {
    const needed = providersFor([...demands, demand])
    // A demand that the cluster cannot meet causes no backoff. Its requester is notified so that it learns the cause.
    if (needed > supply || (needed <= idle && demand.readyMono === undefined)) turn.calls.push(demand)
    if (needed <= supply)
      demands.push({ ...demand, readyMono: needed > idle ? undefined : (demand.readyMono ?? nowMono) })
  }
  turn.update({ demands })
}

function dropUnused(turn: PoolTurn, demand: Demand): void {
  const { demands, unused, slots } = turn.state
  const { requester } = demand
  turn.update({ demands: demands.filter((each) => each !== demand) })
  // No backoff for a requester that has used the pool: maps and studies normally end by canceling queued workers.
  if (slots.some(({ provider }) => provider?.leases.some((lease) => lease.requester === requester))) return
  const before = unused.find((each) => each.requester === requester)
  const backoff = { ...nextBackoff(before, turn.nowMono, MAX_UNUSED_BACKOFF_MS), requester }
  turn.update({ unused: [...unused.filter((each) => each !== before), backoff].slice(-MAX_UNUSED) })
}

function backoffLeftMs({ state, nowMono }: PoolTurn, requester: PeerId): number {
  return Math.max(0, (state.unused.find((each) => each.requester === requester)?.untilMono ?? 0) - nowMono)
}
