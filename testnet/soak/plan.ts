/**
 * Plans a soak test's faults from its seed, so that the run can be reproduced. A fault kills a node, stops it
 * gracefully, replaces its code as `git pull` would, fills its disk, or replaces its data directory with an older copy.
 */
import { createRng } from '../../protocol/rng.ts'

export const FAULTS = ['kill', 'stop', 'pull', 'full-disk', 'copied-folder'] as const
export type FaultKind = (typeof FAULTS)[number]

/** A fault, and its start time relative to the start of the soak test. */
export interface PlannedFault {
  atMs: number
  kind: FaultKind
  /** The index of the target node, for faults that can hit any node. */
  node: number
}

/** Each round injects every fault once. A short soak test has one round. */
const ROUND_MS = 150_000

/**
 * Divides the test into equal time slots, and starts each fault at a random moment of its slot. The last slot has no
 * fault, so that jobs can recover before they are evaluated.
 */
export function planFaults(
  seed: number,
  durationMs: number,
  nodes: number,
  faults: readonly FaultKind[] = FAULTS
): PlannedFault[] {
  const rng = createRng(seed).fork('soak')
  const rounds = Math.max(1, Math.floor(durationMs / ROUND_MS))
  const kinds = Array.from({ length: rounds }, () => shuffle([...faults], (limit) => rng.below(limit))).flat()
  const slotMs = durationMs / (kinds.length + 1)
  return kinds.map((kind, index) => ({
    atMs: Math.round((index + rng.uint32() / 2 ** 32) * slotMs),
    kind,
    node: rng.below(nodes)
  }))
}

function shuffle<T>(items: T[], randomBelow: (count: number) => number): T[] {
  for (let index = items.length - 1; index > 0; index--) {
    const other = randomBelow(index + 1)
    ;[items[index], items[other]] = [items[other] as T, items[index] as T]
  }
  return items
}
