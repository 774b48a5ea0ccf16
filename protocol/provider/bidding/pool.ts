/** Connects a pool's state machine to the provider's. A pool node answers offers for its providers, and leases nothing. */
import { selectUnits } from '../../fit/units.ts'
import { refusal } from '../../messages/make.ts'
import { type MessageOf, RefusalCode, type Requirements, type UnitOffer } from '../../messages/messages.ts'
import { type Asking, onDemand, settleDemands, statusFor } from '../../pool/demand.ts'
import { drainSurplus, noteNeed, onPoolInput } from '../../pool/slots.ts'
import { INITIAL_POOL } from '../../pool/state.ts'
import { PoolTurn } from '../../pool/turn.ts'
import type { PoolInput, PoolView } from '../../pool/types.ts'
import type { ProviderState } from '../state.ts'
import type { Turn } from '../turn.ts'
import { requestProblem, statedPrice } from './offer.ts'

const NEEDS_UPDATE = {
  code: RefusalCode.feature,
  field: 'provider',
  asked: 'a running one',
  have: 'a pool, which only newer versions of Swarm can start: run `swarm update`'
}

/** Undefined if this node is not a pool. */
export function poolViewOf(state: ProviderState, monoMs: number): PoolView | undefined {
  return poolTurnOf(state, monoMs)?.view
}

export function onPoolOffer(turn: Turn, message: MessageOf<'jobOffer'>, via: 'gossip' | 'direct'): void {
  const { from, body } = message
  // Requesters up to 0.3.0 send no `isolation`, and count a PoolStatus as invalid data.
  const problem = requestProblem(turn, from, body) ?? (body.needs.isolation === undefined ? NEEDS_UPDATE : undefined)
  if (problem === undefined) {
    const price = statedPrice(turn, from, body)
    return decide(turn, (pool) => turn.send(from, { ...statusFor(pool, askingOf(turn, message)), ...price }))
  }
  if (via === 'direct') turn.send(from, refusal('jobOffer', body, problem))
}

export function onPoolDemand(turn: Turn, message: MessageOf<'poolDemand'>): void {
  const { from, body } = message
  if (body.providers > body.needs.nodes || requestProblem(turn, from, body) !== undefined)
    return turn.drop(from, body, 'not a job that this node accepts')
  decide(turn, (pool) => onDemand(pool, askingOf(turn, message), body.providers, body.expiring))
}

export function onPoolReport(turn: Turn, input: PoolInput): void {
  decide(turn, (pool) => onPoolInput(pool, input))
}

function decide(turn: Turn, step: (pool: PoolTurn) => void): void {
  const pool = poolTurnOf(turn.state, turn.at.monoMs)
  if (pool === undefined) return
  const { failure } = pool.state
  noteNeed(pool)
  step(pool)
  settleDemands(pool)
  noteNeed(pool)
  drainSurplus(pool)
  turn.updateLive({ pool: pool.state })
  for (const { requester, job, attempt } of pool.calls) turn.send(requester, { type: 'free', job, attempt })
  for (const action of pool.actions) {
    const { type, ...about } = action
    turn.effects.push({ type: 'pool', action }, { type: 'emit', event: { event: `pool:${type}`, ...about } })
  }
  if (pool.state.failure !== undefined && pool.state.failure !== failure)
    turn.effects.push({ type: 'emit', event: { event: 'pool:failed', reason: pool.state.failure.reason } })
}

function poolTurnOf({ live: { settings, pool = INITIAL_POOL } }: ProviderState, monoMs: number): PoolTurn | undefined {
  return settings?.pool && new PoolTurn(pool, settings.pool, monoMs, settings.poolProblem)
}

function askingOf({ state }: Turn, { from, body }: MessageOf<'jobOffer' | 'poolDemand'>): Asking {
  const { job, attempt, needs } = body
  const perProvider = needs.nodes === 1 ? jobsThatFit(needs, state.live.settings?.units ?? []) : 1
  return { requester: from, job, attempt, share: 1 / Math.max(1, perProvider) }
}

function jobsThatFit(needs: Requirements, all: UnitOffer[], free: UnitOffer[] = all): number {
  const taken = selectUnits(needs, free, all)
  if (taken === undefined) return 0
  const rest = free.filter((unit) => !taken.includes(unit))
  return 1 + jobsThatFit(needs, all, rest)
}
