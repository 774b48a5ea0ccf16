/** Decides which environments to remove, and estimates how long the next build takes. */
import type { LayerStamp } from './layer-index.ts'
import { ASSUMED_BUILD_MS, MIN_BUILD_MS } from '../../../../protocol/provider/demands.ts'

/** The weight of the newest build in the estimate. Those before it have the rest. */
const NEWEST_WEIGHT = 0.5

/** What environments take on the disk together. A package that they share counts once. */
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
 * The environments to remove until the others fit into `maxBytes`, least recently used first. Those in `kept` stay, but
 * count too.
 */
export function toRemove(stamps: readonly LayerStamp[], maxBytes: number, kept: ReadonlySet<string>): LayerStamp[] {
  let total = usedBytes(stamps)
  const users = new Map<string, number>()
  for (const { packages = {} } of stamps)
    for (const key of Object.keys(packages)) users.set(key, (users.get(key) ?? 0) + 1)
  const removed: LayerStamp[] = []
  for (const stamp of [...stamps].sort((a, b) => a.usedAt - b.usedAt)) {
    if (total <= maxBytes) break
    if (kept.has(stamp.key)) continue
    removed.push(stamp)
    total -= stamp.sizeBytes
    for (const [key, sharedBytes] of Object.entries(stamp.packages ?? {})) {
      const others = (users.get(key) ?? 1) - 1
      users.set(key, others)
      if (others > 0) total += sharedBytes
    }
  }
  return removed
}

/**
 * How long the next build will take, from the times of earlier ones. Undefined if there are none. The assumed time counts as one
 * before them, so that a first build of a few kilobytes does not promise the same of torch.
 */
export function estimate(stamps: readonly Pick<LayerStamp, 'buildMs' | 'usedAt'>[]): number | undefined {
  if (stamps.length === 0) return undefined
  const times = [...stamps].sort((a, b) => a.usedAt - b.usedAt).map(({ buildMs }) => buildMs)
  const mean = times.reduce((sum, ms) => sum * (1 - NEWEST_WEIGHT) + ms * NEWEST_WEIGHT, ASSUMED_BUILD_MS)
  return Math.max(MIN_BUILD_MS, Math.round(mean))
}
