/** Messages between a requester and a pool (README, section 5.4). */
import type { Refusal } from './market.ts'
import type { AttemptRef, PeerId, Requirements } from './common.ts'

/** The number of providers that one join token admits. */
export const MAX_POOL_PROVIDERS = 256

/** A pool's response to an offer that its providers fit. It does not start any provider yet. */
export interface PoolStatus extends AttemptRef {
  type: 'poolStatus'
  /** The pool's running providers, idle and busy. The requester asks them for bids. */
  idle: PeerId[]
  busy: PeerId[]
  /** How many providers this job can get, counting both idle and new ones. */
  room: number
  /** How long the pool's last provider start took. */
  expectedMs: number
  /** The timeout for starting a provider. */
  timeoutMs: number
  /** Why starts are delayed, or empty. */
  pending: string
  /** Why the pool cannot start providers now, or empty. */
  problem: string
  /** What its providers will bid, if the offer has `asksPrice`. */
  price?: Refusal['price']
}

/** Asks a pool for providers, because there are too few bids. It expires unless it is repeated. */
export interface PoolDemand extends AttemptRef {
  type: 'poolDemand'
  trace: string
  needs: Requirements
  /** The number of providers needed, counting both idle and new ones. 0 withdraws the demand. */
  providers: number
  /** Idle providers that have too little time left for the job. */
  expiring: PeerId[]
}
