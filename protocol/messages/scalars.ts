/**
 * Scalars that a program logs through other libraries. They are for display only: unlike progress reports, they drive
 * no decisions.
 */
import type { LeaseRef } from './common.ts'

/** Points of one tag, in the order in which they were logged. */
export interface ScalarCurve<Value = number> {
  /** The directory of its writer, which separates training from validation under the same tag. */
  run: string
  tag: string
  steps: number[]
  values: Value[]
}

export interface ScalarBatch {
  /** The member's message sequence number. A summary has the number of the last message that it covers. */
  number: number
  curves: ScalarCurve[]
}

/** New points, to the requester. Not repeated: the Result has a summary. */
export interface Scalars extends LeaseRef, ScalarBatch {
  type: 'scalars'
}

/** The last point of a curve. Null stands for a number that is not finite. */
export interface LatestScalar {
  run: string
  tag: string
  step: number
  value: number | null
}

export const MAX_BATCH_CURVES = 100
/** The limit for `run` and `tag` combined. */
export const MAX_CURVE_NAME_BYTES = 500
const MAX_LATEST = 32

export function isCurve({ run, tag, steps, values }: ScalarCurve<unknown>): boolean {
  return run.length + tag.length <= MAX_CURVE_NAME_BYTES && steps.length > 0 && steps.length === values.length
}

export function curveKey({ run, tag }: Pick<ScalarCurve, 'run' | 'tag'>): string {
  return JSON.stringify([run, tag])
}

/** Sorts loss curves first, so that they survive truncation. */
export function lossesFirst<T extends { tag: string }>(curves: readonly T[]): T[] {
  return curves.toSorted((a, b) => Number(/loss/i.test(b.tag)) - Number(/loss/i.test(a.tag)))
}

/** The last points of the curves that changed most recently. */
export function latestScalars(
  previous: readonly LatestScalar[],
  curves: ReadonlyArray<ScalarCurve<number | null>>
): LatestScalar[] {
  const changed = new Set(curves.map(curveKey))
  const latest = curves.map(({ run, tag, steps, values }) => {
    const value = values.at(-1) ?? null
    return { run, tag, step: steps.at(-1) ?? 0, value: Number.isFinite(value) ? value : null }
  })
  return lossesFirst([...latest, ...previous.filter((each) => !changed.has(curveKey(each)))]).slice(0, MAX_LATEST)
}

/** The distance from the last kept value. Downsampling keeps the farthest point, so spikes and NaN stay visible. */
export function valueDistance(from: number | null | undefined, to: number | null | undefined): number {
  if (!Number.isFinite(to)) return Number.isFinite(from) ? Infinity : -1
  return Math.abs(Number(to) - (Number.isFinite(from) ? Number(from) : 0))
}

/**
 * Downsamples to at most `maxPoints` points: the first, the last, and one from each bucket in between. Never averages.
 */
export function downsampleCurve<Value extends number | null>(
  curve: ScalarCurve<Value>,
  maxPoints: number
): ScalarCurve<Value> {
  const { run, tag, steps, values } = curve
  const bucketCount = Math.min(steps.length, Math.floor(maxPoints)) - 2
  const startOf = (bucket: number): number => 1 + Math.floor((bucket * (steps.length - 2)) / bucketCount)
  const kept = bucketCount < 0 ? [] : [0]
  for (let bucket = 0; bucket < bucketCount; bucket++) {
    const from = values[kept.at(-1) ?? 0]
    let best = startOf(bucket)
    for (let at = best + 1; at < startOf(bucket + 1); at++)
      if (valueDistance(from, values[at]) > valueDistance(from, values[best])) best = at
    kept.push(best)
  }
  kept.push(steps.length - 1)
  const pick = <T>(all: T[]): T[] => kept.map((at) => all[at] as T)
  return { run, tag, steps: pick(steps), values: pick(values) }
}
