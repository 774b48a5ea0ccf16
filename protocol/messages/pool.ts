/** Messages between a requester and a pool (README, section 5.4). */
import type { Refusal } from './market.ts'
import type { OfAttempt, PeerId, Requirements } from './common.ts'

/** As many as one join token admits. */
export const MAX_POOL_PROVIDERS = 256

/** A pool's answer to an offer that its providers fit. It starts nothing yet. */
export interface PoolStatus extends OfAttempt {
  type: 'poolStatus'
  /** Its running providers. The requester asks them for bids. */
  idle: PeerId[]
  busy: PeerId[]
  /** How many providers this job can have, idle and new ones together. */
  room: number
  /** How long its last start took. */
  expectedMs: number
  /** The timeout for starting a provider. */
  timeoutMs: number
  /** Why starts are delayed, or empty. */
  pending: string
  /** Why it starts nothing now, or empty. */
  problem: string
  /** What its providers will bid, if the offer has `asksPrice`. */
  price?: Refusal['price']
}

/** Asks a pool for providers, because there are too few bids. It expires unless it is repeated. */
export interface PoolDemand extends OfAttempt {
  type: 'poolDemand'
  trace: string
  needs: Requirements
  /** Idle and new ones together. 0 withdraws the demand. */
  providers: number
  /** Idle providers that have too little time left for the job. */
  expiring: PeerId[]
}
