/** Scalars that a program logs with other libraries. They are only shown: unlike reports, no decision reads them. */
import type { OfLease } from './common.ts'

/** Points of one tag, in the order in which they were logged. */
export interface ScalarCurve<Value = number> {
  /** The directory of its writer, which separates training from validation under the same tag. */
  run: string
  tag: string
  steps: number[]
  values: Value[]
}

export interface ScalarBatch {
  /** Counts the member's messages. A summary has the number of the last one that it covers. */
  number: number
  curves: ScalarCurve[]
}

/** New points, to a requester whose Commit has `readsScalars`. Not repeated: the Result has a summary. */
export interface Scalars extends OfLease, ScalarBatch {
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
  before: readonly LatestScalar[],
  curves: ReadonlyArray<ScalarCurve<number | null>>
): LatestScalar[] {
  const changed = new Set(curves.map(curveKey))
  const latest = curves.map(({ run, tag, steps, values }) => {
    const value = values.at(-1) ?? null
    return { run, tag, step: steps.at(-1) ?? 0, value: Number.isFinite(value) ? value : null }
  })
  return lossesFirst([...latest, ...before.filter((each) => !changed.has(curveKey(each)))]).slice(0, MAX_LATEST)
}

/** The distance from the last kept value. Downsampling keeps the farthest point, so spikes and NaN stay visible. */
export function jump(from: number | null | undefined, to: number | null | undefined): number {
  if (!Number.isFinite(to)) return Number.isFinite(from) ? Infinity : -1
  return Math.abs(Number(to) - (Number.isFinite(from) ? Number(from) : 0))
}

/** Downsamples to at most `most` points: the first, the last, and one from each bucket between. Never averages. */
export function thinned<Value extends number | null>(curve: ScalarCurve<Value>, most: number): ScalarCurve<Value> {
  const { run, tag, steps, values } = curve
  const stretches = Math.min(steps.length, Math.floor(most)) - 2
  const startOf = (stretch: number): number => 1 + Math.floor((stretch * (steps.length - 2)) / stretches)
  const kept = stretches < 0 ? [] : [0]
  for (let stretch = 0; stretch < stretches; stretch++) {
    const from = values[kept.at(-1) ?? 0]
    let best = startOf(stretch)
    for (let at = best + 1; at < startOf(stretch + 1); at++)
      if (jump(from, values[at]) > jump(from, values[best])) best = at
    kept.push(best)
  }
  kept.push(steps.length - 1)
  const pick = <T>(all: T[]): T[] => kept.map((at) => all[at] as T)
  return { run, tag, steps: pick(steps), values: pick(values) }
}
