/**
 * Decides which cached environments (layers) to evict, and estimates how long the next build takes. A stamp is an
 * environment's metadata.
 */
import type { LayerStamp } from './layer-index.ts'
import { ASSUMED_BUILD_MS, MIN_BUILD_MS } from '../../../../protocol/provider/demands.ts'

/** The weight of the newest build in the exponential moving average. */
const NEWEST_WEIGHT = 0.5

/** The total disk usage of environments. A shared package counts once. */
export function usedBytes(stamps: readonly LayerStamp[]): number {
  const counted = new Set<string>()
  let total = 0
  for (const { sizeBytes, packages = {} } of stamps) {
    total += sizeBytes
    for (const [key, sharedBytes] of Object.entries(packages)) {
      if (counted.has(key)) total -= sharedBytes
      counted.add(key)
    }
  }
  return total
}

/**
 * The environments to evict until the rest fit into `maxBytes`, least recently used first. Those in `protectedKeys` are never
 * evicted, but count toward the limit.
 */
export function layersToEvict(
  stamps: readonly LayerStamp[],
  maxBytes: number,
  protectedKeys: ReadonlySet<string>
): LayerStamp[] {
  let total = usedBytes(stamps)
  const refCounts = new Map<string, number>()
  for (const { packages = {} } of stamps)
    for (const key of Object.keys(packages)) refCounts.set(key, (refCounts.get(key) ?? 0) + 1)
  const removed: LayerStamp[] = []
  for (const stamp of [...stamps].sort((a, b) => a.usedAt - b.usedAt)) {
    if (total <= maxBytes) break
    if (protectedKeys.has(stamp.key)) continue
    removed.push(stamp)
    total -= stamp.sizeBytes
    for (const [key, sharedBytes] of Object.entries(stamp.packages ?? {})) {
      const remainingRefs = (refCounts.get(key) ?? 1) - 1
      refCounts.set(key, remainingRefs)
      if (remainingRefs > 0) total += sharedBytes
    }
  }
  return removed
}

/**
 * Estimates the next build's duration from earlier builds, or returns undefined if there are none. The average starts
 * from `ASSUMED_BUILD_MS`, so that one tiny first build does not predict the same time for torch.
 */
export function estimateBuildMs(stamps: readonly Pick<LayerStamp, 'buildMs' | 'usedAt'>[]): number | undefined {
  if (stamps.length === 0) return undefined
  const times = [...stamps].sort((a, b) => a.usedAt - b.usedAt).map(({ buildMs }) => buildMs)
  const mean = times.reduce((sum, ms) => sum * (1 - NEWEST_WEIGHT) + ms * NEWEST_WEIGHT, ASSUMED_BUILD_MS)
  return Math.max(MIN_BUILD_MS, Math.round(mean))
}
