/** What there is of each kind of machine. */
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
  /** The lowest price of an hour. */
  leastMicro: number
}

/** A search that everybody fits. */
export const EVERYBODY = {
  limit: 1000,
  needs: {
    ...{ nodes: 1, cpus: 0, memoryMib: 0, region: '', maxPriceMicroPerGpuHour: 0, acceptClaimed: true },
    ...{ durationMs: 0, termMs: 1, ray: '', python: '' }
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
    const { free, all, leastMicro } = kinds.get(name) ?? { free: 0, all: 0, leastMicro: Infinity }
    kinds.set(name, {
      model: first.model,
      name,
      isClaimed: first.claimed,
      free: free + counts.free,
      all: all + counts.all,
      leastMicro: Math.min(leastMicro, advert.priceMicroPerGpuHour)
    })
  }
  return [...kinds.values()].sort((a, b) => b.free - a.free)
}
