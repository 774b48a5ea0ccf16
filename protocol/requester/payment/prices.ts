/** Reads the providers' prices from their responses to an offer. */
import { bidFault, unitsPerNode } from '../../market/bid.ts'
import type { Bid, PeerId, Refusal } from '../../messages/messages.ts'
import type { PoolStatus } from '../../messages/pool.ts'
import { type PriceRange, priceRanges } from '../../payment/prices.ts'
import type { Job } from '../job.ts'
import type { Transition } from '../transition.ts'
import { methodMismatch, type Payer, payingNeeds, type PayingJob } from './allowance.ts'
import { CREDITS } from '../../payment/money.ts'

export interface Answer {
  peer: PeerId
  body: Bid | Refusal | PoolStatus
}

/**
 * The prices of the matching providers, busy or not, that this node can pay. If it can pay none, returns the prices of
 * all matching providers, since a monthly limit or a wallet would let the job start there.
 */
export function answeredPrices(payer: Payer, job: PayingJob, answers: readonly Answer[]): PriceRange[] {
  const quoted = answers.flatMap(({ peer, body }) => {
    const price = body.type === 'bid' ? body : body.price
    const fits = body.type !== 'bid' || bidFault(job.spec.needs, body) === undefined
    return price !== undefined && fits ? [{ ...price, peer }] : []
  })
  const payable = quoted.filter(
    ({ peer, payment }) => payment === undefined || methodMismatch(payer, job, peer, payment) === undefined
  )
  if (payable.length === 0) return priceRanges(quoted, undefined)
  return priceRanges(payable, payingNeeds(payer, job).pays?.currency)
}

/** Whether the job has no prices yet, and takes them from this search. */
export function lacksPrices({ spec }: Job): boolean {
  return spec.prices?.length === 0
}

/** The `prices` field for the search statistics (`Funnel`), from which a job without prices takes them. */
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

/** The price fields of a job's events and views. */
export function priceFields(
  { spec }: Job,
  prices: PriceRange[] = spec.prices ?? []
): { prices?: PriceRange[]; isPriceCeiling?: boolean } {
  return prices.length === 0 ? {} : { prices, isPriceCeiling: spec.hasCeiling === true }
}

export interface PlannedRange {
  maxNodes: number
  termMs: number
  /** The hourly cost of `maxNodes` providers at the highest price, for each currency or credits. Empty if it is free. */
  highestCost: Array<{ currency?: string; microPerHour: number }>
  /** False if no price limit applies, so that a later provider may charge more. */
  isLimit: boolean
}

/** The `range` field of an autoscaling job's plan. */
export function rangeField({ spec: { needs, prices = [], hasCeiling = false } }: Job): { range?: PlannedRange } {
  const { maxNodes, termMs, maxPriceMicroPerGpuHour: maxPrice, limitUnit = CREDITS } = needs
  if (maxNodes === undefined) return {}
  const limit = { currency: limitUnit === CREDITS ? undefined : limitUnit, highestMicro: maxPrice }
  const highestCost = (maxPrice > 0 ? [limit] : prices)
    .filter(({ highestMicro }) => highestMicro > 0)
    .map(({ currency, highestMicro }) => ({
      ...(currency !== undefined && { currency }),
      microPerHour: highestMicro * unitsPerNode(needs) * maxNodes
    }))
  return { range: { maxNodes, termMs, highestCost, isLimit: maxPrice > 0 || hasCeiling } }
}
