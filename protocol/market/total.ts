/** Divides a total of GPUs among providers (README, section 5.8). */
import type { Bid, GpuCount, Refusal, Requirements } from '../messages/messages.ts'

/** A count of GPUs that one provider could lease. Lower `rank` and `price` are better. */
export interface Portion {
  count: number
  rank: number
  price: number
}

/** The counts in an answer. A refusal that states none counts as one GPU. */
export function countsOf(answer: Bid | Refusal): GpuCount[] {
  const gpuCounts = [...new Map(answer.gpuCounts?.map((each) => [each.count, each])).values()]
  if (answer.type === 'refusal') {
    const stated = gpuCounts.length > 0 ? gpuCounts : [{ count: 1, startsInMs: answer.startsInMs }]
    return stated.filter(({ count }) => count > 0).map((each) => ({ ...each, isFree: false }))
  }
  const { length } = answer.units
  if (gpuCounts.length === 0) return [{ count: length, isFree: true }]
  return gpuCounts.filter(({ count, isFree }) => count > 0 && (!isFree || count <= length))
}

/** A bid as one bid for each count that it offers now, the largest first. */
export function bidsByCount({ totalGpus }: Pick<Requirements, 'totalGpus'>, bid: Bid): Bid[] {
  if (totalGpus === undefined) return [bid]
  const counts = new Set(countsOf(bid).flatMap(({ count, isFree }) => (isFree ? count : [])))
  return [...counts].sort((a, b) => b - a).map((count) => ({ ...bid, units: bid.units.slice(0, count) }))
}

/**
 * Takes at most one portion from each provider, so that they add up to exactly `total`. Prefers the fewest providers,
 * then the best worst rank, then the lowest price, then earlier providers. The largest portion comes first.
 * @param isCheap whether the lowest price counts before all else
 */
export function divideTotal<P extends Portion>(
  total: number,
  providers: ReadonlyArray<readonly P[]>,
  isCheap = false
): P[] | undefined {
  // This is a subset sum rather than a greedy choice, because some providers lease all of their GPUs or none.
  const bestBySum = new Map<number, P[]>([[0, []]])
  for (const portions of providers) {
    for (const [sum, chosen] of [...bestBySum]) {
      for (const portion of portions.filter(({ count }) => sum + count <= total)) {
        const best = bestBySum.get(sum + portion.count)
        if (!isCheap && best !== undefined && best.length <= chosen.length) continue
        const extended = [...chosen, portion]
        if (best === undefined || compareDivisions(extended, best, isCheap) < 0)
          bestBySum.set(sum + portion.count, extended)
      }
    }
  }
  return bestBySum.get(total)?.toSorted((a, b) => b.count - a.count)
}

/** Between equally good divisions, the more uneven one wins: it fills machines, and keeps more traffic inside one. */
export function compareDivisions(a: readonly Portion[], b: readonly Portion[], isCheap: boolean): number {
  const worstRank = (portions: readonly Portion[]): number => Math.max(...portions.map(({ rank }) => rank))
  const price = (portions: readonly Portion[]): number => portions.reduce((sum, each) => sum + each.price, 0)
  const unevenness = (portions: readonly Portion[]): number =>
    portions.reduce((sum, { count }) => sum + count * count, 0)
  if (isCheap && price(a) !== price(b)) return price(a) - price(b)
  return a.length - b.length || worstRank(a) - worstRank(b) || price(a) - price(b) || unevenness(b) - unevenness(a)
}
