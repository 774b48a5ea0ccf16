/** Reads the providers' prices from their answers to an offer. */
import { bidFault } from '../../market/bid.ts'
import type { Bid, PeerId, Refusal } from '../../messages/messages.ts'
import type { PoolStatus } from '../../messages/pool.ts'
import { type PriceRange, priceRanges } from '../../payment/prices.ts'
import type { Job } from '../job.ts'
import type { Transition } from '../transition.ts'
import { methodMismatch, type Payer, payingNeeds, type PayingJob } from './allowance.ts'

export interface Answer {
  peer: PeerId
  body: Bid | Refusal | PoolStatus
}

/**
 * The prices of the providers that fit, busy or not, and that this node has a way to pay. If there are none, those of
 * the others count, since a monthly limit or a wallet would let the job start there.
 */
export function answeredPrices(payer: Payer, job: PayingJob, answers: readonly Answer[]): PriceRange[] {
  const stated = answers.flatMap(({ peer, body }) => {
    const price = body.type === 'bid' ? body : body.price
    const fits = body.type !== 'bid' || bidFault(job.spec.needs, body) === undefined
    return price !== undefined && fits ? [{ ...price, peer }] : []
  })
  const payable = stated.filter(
    ({ peer, payment }) => payment === undefined || methodMismatch(payer, job, peer, payment) === undefined
  )
  if (payable.length === 0) return priceRanges(stated, undefined)
  return priceRanges(payable, payingNeeds(payer, job).pays?.currency)
}

/** Whether the job takes its prices from this search. */
export function lacksPrices({ spec }: Job): boolean {
  return spec.prices?.length === 0
}

/** The part of a funnel that gives a job its prices. */
export function firstPrices(transition: Transition, job: Job): { prices?: PriceRange[] } {
  if (!lacksPrices(job)) return {}
  const { bids, refused } = transition.live(job.job)
  const answers = [
    ...Object.values(bids).map(({ peer, bid }) => ({ peer, body: bid })),
    ...Object.entries(refused).map(([peer, body]) => ({ peer, body }))
  ]
  const allowed = answers.filter(({ peer }) => transition.allows(job, peer))
  const prices = answeredPrices(transition, job, allowed)
  return prices.length === 0 ? {} : { prices }
}

/** A job's prices in its events and views. */
export function priceFields(
  { spec }: Job,
  prices: PriceRange[] = spec.prices ?? []
): { prices?: PriceRange[]; isPriceCeiling?: boolean } {
  return prices.length === 0 ? {} : { prices, isPriceCeiling: spec.hasCeiling === true }
}
