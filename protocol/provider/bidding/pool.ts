/**
 * Connects a pool's state machine to the provider's. A pool node responds to offers on behalf of its providers, and
 * leases nothing itself.
 */
import { selectUnits } from '../../fit/units.ts'
import { refusal, type RefusalReason } from '../../messages/make.ts'
import {
  type JobOffer,
  type MessageOf,
  type PeerId,
  RefusalCode,
  type Requirements,
  type UnitOffer
} from '../../messages/messages.ts'
import { type PoolRequest, onDemand, settleDemands, statusFor } from '../../pool/demand.ts'
import { drainSurplus, recordNeededCount, onPoolInput } from '../../pool/slots.ts'
import { INITIAL_POOL, isProviderGone } from '../../pool/state.ts'
import { PoolTransition } from '../../pool/transition.ts'
import type { PoolInput, PoolView } from '../../pool/types.ts'
import type { ProviderState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { limitReason } from './gpu-limit.ts'
import { requestProblem, statedPrice } from './offer.ts'
import { mostNodes } from '../../messages/roster.ts'

/** Undefined if this node is not a pool. */
export function poolViewOf(state: ProviderState, monoMs: number): PoolView | undefined {
  return poolTransitionOf(state, monoMs)?.view
}

export function onPoolOffer(transition: Transition, message: MessageOf<'jobOffer'>, via: 'gossip' | 'direct'): void {
  const { from, body } = message
  const problem = requestProblem(transition, from, body) ?? limitProblem(transition, from, body)
  if (problem === undefined) {
    const price = statedPrice(transition, from, body)
    return runPoolStep(transition, (pool) =>
      transition.send(from, { ...statusFor(pool, poolRequestOf(transition, message)), ...price })
    )
  }
  if (via === 'direct') transition.send(from, refusal('jobOffer', body, problem))
}

/** A new provider would stay idle while the job waits for its user's limit. */
function limitProblem(transition: Transition, requester: PeerId, offer: JobOffer): RefusalReason | undefined {
  const reason = limitReason(transition, { ...offer, requester })
  return reason && { ...reason, queue: { jobs: 1, gpuLimit: Number(reason.have) } }
}

export function onPoolDemand(transition: Transition, message: MessageOf<'poolDemand'>): void {
  const { from, body } = message
  if (body.providers > mostNodes(body.needs) || requestProblem(transition, from, body) !== undefined)
    return transition.drop(from, body, 'not a job that this node accepts')
  runPoolStep(transition, (pool) => onDemand(pool, poolRequestOf(transition, message), body.providers, body.expiring))
}

export function onPoolStatusAsk(transition: Transition, { from, body }: MessageOf<'statusAsk'>): void {
  const isGone = isProviderGone(transition.state.live.pool ?? INITIAL_POOL, body.poolProvider ?? '')
  transition.send(from, refusal('commit', body, { code: RefusalCode.unknown, field: isGone ? 'poolProvider' : 'job' }))
}

export function onPoolReport(transition: Transition, input: PoolInput): void {
  runPoolStep(transition, (pool) => onPoolInput(pool, input))
}

/**
 * Runs one step of the pool's state machine and emits its effects. The jobs in `pool.calls` get a Free message, which
 * tells them to resend their offer.
 */
function runPoolStep(transition: Transition, step: (pool: PoolTransition) => void): void {
  const pool = poolTransitionOf(transition.state, transition.at.monoMs)
  if (pool === undefined) return
  const { failure } = pool.state
  recordNeededCount(pool)
  step(pool)
  settleDemands(pool)
  recordNeededCount(pool)
  drainSurplus(pool)
  transition.updateLive({ pool: pool.state })
  for (const { requester, job, attempt } of pool.calls) transition.send(requester, { type: 'free', job, attempt })
  for (const action of pool.actions) {
    const { type, ...fields } = action
    transition.effects.push({ type: 'pool', action }, { type: 'emit', event: { event: `pool:${type}`, ...fields } })
  }
  if (pool.state.failure !== undefined && pool.state.failure !== failure)
    transition.effects.push({ type: 'emit', event: { event: 'pool:failed', reason: pool.state.failure.reason } })
}

function poolTransitionOf(
  { live: { settings, pool = INITIAL_POOL } }: ProviderState,
  monoMs: number
): PoolTransition | undefined {
  return settings?.pool && new PoolTransition(pool, settings.pool, monoMs, settings.poolProblem)
}

function poolRequestOf({ state }: Transition, { from, body }: MessageOf<'jobOffer' | 'poolDemand'>): PoolRequest {
  const { job, attempt, needs } = body
  const perProvider = mostNodes(needs) === 1 ? jobsThatFit(needs, state.live.settings?.units ?? []) : 1
  return { requester: from, job, attempt, share: 1 / Math.max(1, perProvider) }
}

function jobsThatFit(needs: Requirements, all: UnitOffer[], free: UnitOffer[] = all): number {
  const taken = selectUnits(needs, free, all)
  if (taken === undefined) return 0
  const rest = free.filter((unit) => !taken.includes(unit))
  return 1 + jobsThatFit(needs, all, rest)
}
