/** Summarizes the availability and prices of each type of hardware on offer. */
import { ANY_PROVIDER } from '../../schema/any-provider.ts'
import { type PriceRange, priceRanges } from '../../../../protocol/payment/prices.ts'
import type { ProviderListing } from '../../../jobs/node.ts'
import { units } from '../../format/gpus.ts'
import { unitCounts, withoutPoolProviders } from '../../format/pools.ts'
import { nonFreeRanges, rangesText } from '../../job-text/prices.ts'

export interface HardwareKind {
  model: string
  /** The value of `--gpus` that requests this model with this memory. Empty for a job without GPUs. */
  gpus: string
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
  /** The hourly prices in each currency, credits first. */
  prices: PriceRange[]
}

/** A search that matches every provider. */
export const ALL_PROVIDERS_QUERY = { limit: 1000, needs: ANY_PROVIDER }

/** Groups providers by hardware type, sorted by free units in descending order. */
export function kindsOf(providers: readonly ProviderListing[]): HardwareKind[] {
  const byName = Map.groupBy(withoutPoolProviders(providers), ({ advert }) => units(advert.units.slice(0, 1)))
  const kinds = [...byName].flatMap(([name, listings]) => {
    const unit = listings[0]?.advert.units[0]
    if (unit === undefined) return []
    const { model, memoryGb, claimed } = unit
    const gpus = memoryGb === 0 ? model : `${model}:${memoryGb}GB`
    return { model, gpus, name, isClaimed: claimed, ...totalsOf(listings) }
  })
  return kinds.sort((a, b) => b.free - a.free)
}

function totalsOf(listings: readonly ProviderListing[]): Pick<HardwareKind, 'free' | 'all' | 'prices'> {
  const counts = listings.map((listing) => unitCounts(listing))
  const adverts = listings.map(({ advert }) => advert)
  return {
    free: counts.reduce((sum, { free }) => sum + free, 0),
    all: counts.reduce((sum, { all }) => sum + all, 0),
    prices: priceRanges(adverts, undefined).sort((a, b) => (a.currency ?? '').localeCompare(b.currency ?? ''))
  }
}

/**
 * Formats the prices, such as `2 credits or 0.40 USD to 0.50 USD`.
 * @param per a suffix for the prices, such as their time unit
 */
export function pricesText({ prices }: HardwareKind, per = ''): string {
  const charged = nonFreeRanges(prices)
  if (charged.length === 0) return 'free of charge'
  return `${charged.length < prices.length ? 'free of charge, or ' : ''}${rangesText(charged, 1)}${per}`
}
