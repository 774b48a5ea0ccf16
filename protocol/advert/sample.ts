/** Picks some of the matching adverts: at random, or the cheapest. Holders and requesters use the same order. */
import { comparePrices, type Price } from '../fit/price.ts'
import type { Requirements } from '../messages/messages.ts'

/** Returns a uniform number in [0, 1). */
export type Random = () => number

/** Asks a holder for a sample instead of a page. If at most `allUpTo` adverts match, it sends them all. */
export interface AdvertSample {
  allUpTo: number
  cheapestFirst: boolean
}

/** The first `count` items in the given order, with ties at random. */
export function pick<T>(items: readonly T[], count: number, random: Random, compare?: (a: T, b: T) => number): T[] {
  return items
    .map((item) => ({ item, tie: random() }))
    .sort((a, b) => compare?.(a.item, b.item) || a.tie - b.tie)
    .slice(0, count)
    .map(({ item }) => item)
}

/** Orders prices as among bids, but those in a currency that the job does not pay in come last. */
export function compareForJob({ pays }: Pick<Requirements, 'pays'>, a: Price, b: Price): number {
  const isForeign = ({ payment }: Price): boolean => payment !== undefined && payment.currency !== pays?.currency
  return Number(isForeign(a)) - Number(isForeign(b)) || comparePrices(a, b)
}
