/** What there is of each kind of machine. */
import { type Amount, formatAmount } from '../../../core/text/money.ts'
import type { ProviderListing } from '../../../jobs/node.ts'
import { units } from '../../format/gpus.ts'
import { unitCounts, withoutPoolProviders } from '../../format/pools.ts'

export interface Kind {
  /** As `--gpus` takes it. */
  model: string
  /** Such as `RTX4090 24GB`. */
  name: string
  /** Nobody has measured these GPUs, and only who accepts that gets them. */
  isClaimed: boolean
  free: number
  all: number
  /** The lowest price of an hour in each unit, credits first. */
  least: Amount[]
}

/** A search that everybody fits. */
export const EVERYBODY = {
  limit: 1000,
  needs: {
    nodes: 1,
    cpus: 0,
    memoryMib: 0,
    region: '',
    maxPriceMicroPerGpuHour: 0,
    acceptClaimed: true,
    durationMs: 0,
    termMs: 1,
    ray: '',
    python: ''
  }
}

/** Those with the most free machines come first. */
export function kindsOf(providers: readonly ProviderListing[]): Kind[] {
  const kinds = new Map<string, Kind>()
  for (const listing of withoutPoolProviders(providers)) {
    const { advert } = listing
    const counts = unitCounts(listing)
    const [first] = advert.units
    if (first === undefined) continue
    const name = units([first])
    const { free, all, least } = kinds.get(name) ?? { free: 0, all: 0, least: [] }
    const { priceMicroPerGpuHour: micro, payment } = advert
    kinds.set(name, {
      model: first.model,
      name,
      isClaimed: first.claimed,
      free: free + counts.free,
      all: all + counts.all,
      least: withPrice(least, { micro, ...(payment && { currency: payment.currency }) })
    })
  }
  return [...kinds.values()].sort((a, b) => b.free - a.free)
}

/** What a job without GPUs can get: every machine takes one, at the price of one unit. Undefined if there is none. */
export function anyMachine(kinds: readonly Kind[]): Kind | undefined {
  if (kinds.length === 0) return undefined
  return {
    model: '',
    name: 'None (CPU only)',
    isClaimed: false,
    free: kinds.reduce((sum, { free }) => sum + free, 0),
    all: kinds.reduce((sum, { all }) => sum + all, 0),
    least: kinds.flatMap(({ least }) => least).reduce(withPrice, [])
  }
}

function withPrice(least: Amount[], price: Amount): Amount[] {
  if (least.some(({ currency, micro }) => currency === price.currency && micro <= price.micro)) return least
  const others = least.filter(({ currency }) => currency !== price.currency)
  return [...others, price].sort((a, b) => (a.currency ?? '').localeCompare(b.currency ?? ''))
}

/** `from 2 credits or 0.40 USD` */
export function leastText({ least }: Kind, per = ''): string {
  const prices = least.filter(({ micro }) => micro > 0).map(({ micro, currency }) => formatAmount(micro, currency))
  if (prices.length === 0) return 'free of charge'
  return `${prices.length < least.length ? 'free of charge, or ' : ''}from ${prices.join(' or ')}${per}`
}
