/** Summarizes the availability and prices of each type of hardware on offer. */
import { ANY_PROVIDER } from '../../schema/any-provider.ts'
import { type Amount, formatAmount } from '../../../core/text/money.ts'
import type { ProviderListing } from '../../../jobs/node.ts'
import { units } from '../../format/gpus.ts'
import { unitCounts, withoutPoolProviders } from '../../format/pools.ts'

export interface HardwareKind {
  /** The model name, as accepted by `--gpus`. */
  model: string
  /** Such as `RTX4090 24GB`. */
  name: string
  /**
   * These GPUs are only claimed by their provider and have not been verified, so a job gets them only if it opts in.
   */
  isClaimed: boolean
  /** The number of free units. */
  free: number
  /** The total number of units. */
  all: number
  /** The lowest hourly price in each currency, credits first. */
  least: Amount[]
}

/** A search that matches every provider. */
export const ALL_PROVIDERS_QUERY = { limit: 1000, needs: ANY_PROVIDER }

/** Groups providers by hardware type, sorted by free units in descending order. */
export function kindsOf(providers: readonly ProviderListing[]): HardwareKind[] {
  const kinds = new Map<string, HardwareKind>()
  for (const listing of withoutPoolProviders(providers)) {
    const { advert } = listing
    const counts = unitCounts(listing)
    const [firstUnit] = advert.units
    if (firstUnit === undefined) continue
    const name = units([firstUnit])
    const { free, all, least } = kinds.get(name) ?? { free: 0, all: 0, least: [] }
    const { priceMicroPerGpuHour: micro, payment } = advert
    kinds.set(name, {
      model: firstUnit.model,
      name,
      isClaimed: firstUnit.claimed,
      free: free + counts.free,
      all: all + counts.all,
      least: keepLowestPrice(least, { micro, ...(payment && { currency: payment.currency }) })
    })
  }
  return [...kinds.values()].sort((a, b) => b.free - a.free)
}

/**
 * The summary for a job without GPUs: any machine can run it, at the price of one unit. Returns undefined if there are
 * no machines.
 */
export function cpuOnlyKind(kinds: readonly HardwareKind[]): HardwareKind | undefined {
  if (kinds.length === 0) return undefined
  return {
    model: '',
    name: 'None (CPU only)',
    isClaimed: false,
    free: kinds.reduce((sum, { free }) => sum + free, 0),
    all: kinds.reduce((sum, { all }) => sum + all, 0),
    least: kinds.flatMap(({ least }) => least).reduce(keepLowestPrice, [])
  }
}

function keepLowestPrice(lowestPrices: Amount[], price: Amount): Amount[] {
  if (lowestPrices.some(({ currency, micro }) => currency === price.currency && micro <= price.micro))
    return lowestPrices
  const others = lowestPrices.filter(({ currency }) => currency !== price.currency)
  return [...others, price].sort((a, b) => (a.currency ?? '').localeCompare(b.currency ?? ''))
}

/**
 * Formats the lowest prices, such as `from 2 credits or 0.40 USD`.
 * @param per a suffix for the prices, such as their time unit
 */
export function lowestPriceText({ least }: HardwareKind, per = ''): string {
  const prices = least.filter(({ micro }) => micro > 0).map(({ micro, currency }) => formatAmount(micro, currency))
  if (prices.length === 0) return 'free of charge'
  return `${prices.length < least.length ? 'free of charge, or ' : ''}from ${prices.join(' or ')}${per}`
}
