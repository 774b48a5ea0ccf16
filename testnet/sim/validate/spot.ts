/** Reads spot traces for V16 and fits two-phase distributions to them. */
import { readSpot } from '../churn/trace.ts'
import { type Distribution, hyperexponential } from '../math/distribution.ts'
import { exp } from '../../../protocol/math.ts'
import { ascending, mean } from '../math/statistics.ts'

/**
 * Lengths in hours of the periods in which capacity was up or down. The first and last period of each trace are left
 * out, because the trace cuts them.
 */
export interface Runs {
  up: number[]
  down: number[]
  /** Share of the samples in which capacity was up. */
  availability: number
  /** Hours between two samples. */
  gapHours: number
}

/** Periods of one trace. Capacity is up while all `size` instances are. @throws TraceError */
export function runsOf(file: string, text: string, size = 1): Runs {
  const { counts, stepMs } = readSpot(file, text)
  const isUpAt = counts.map((count) => count >= size)
  const gapHours = stepMs / 3_600_000
  const runs: Array<{ isUp: boolean; samples: number }> = []
  for (const isUp of isUpAt) {
    const last = runs.at(-1)
    if (last?.isUp === isUp) last.samples++
    else runs.push({ isUp, samples: 1 })
  }
  const inner = runs.slice(1, -1)
  const lengths = (wanted: boolean): number[] =>
    inner.flatMap(({ isUp, samples }) => (isUp === wanted ? [samples * gapHours] : []))
  return {
    up: lengths(true),
    down: lengths(false),
    availability: isUpAt.filter(Boolean).length / isUpAt.length,
    gapHours
  }
}

/** Merges the traces of a pool: all their periods, and the mean of their availabilities. */
export function pooled(traces: readonly Runs[]): Runs {
  return {
    up: traces.flatMap(({ up }) => up),
    down: traces.flatMap(({ down }) => down),
    availability: mean(traces.map(({ availability }) => availability)),
    gapHours: mean(traces.map(({ gapHours }) => gapHours))
  }
}

/**
 * Fits the most likely two-phase exponential distribution to these lengths by expectation maximisation. The start
 * values come from thirds of the sorted lengths, so the result is deterministic.
 */
export function fitTwoPhase(lengths: readonly number[], rounds = 500): Distribution {
  const sorted = lengths.toSorted(ascending)
  const third = Math.max(1, Math.floor(sorted.length / 3))
  let first = 0.67
  let short = mean(sorted.slice(0, 2 * third))
  let long = mean(sorted.slice(-third))
  if (!(long > short)) long = short * 2
  for (let round = 0; round < rounds; round++) {
    let weight = 0
    let shortSum = 0
    let longSum = 0
    for (const x of sorted) {
      const a = (first / short) * exp(-x / short)
      const b = ((1 - first) / long) * exp(-x / long)
      const isShort = a + b === 0 ? 0 : a / (a + b)
      weight += isShort
      shortSum += isShort * x
      longSum += (1 - isShort) * x
    }
    first = Math.min(0.999, Math.max(0.001, weight / sorted.length))
    short = shortSum / weight
    long = longSum / (sorted.length - weight)
  }
  return hyperexponential(first, short, long)
}

/**
 * Distance between sampled lengths and a distribution. A length of m samples stands for all lengths between m - 1/2 and
 * m + 1/2 intervals, so the two are compared at the middles between samples.
 */
export function sampledDistance(lengths: readonly number[], { cdf }: Distribution, gapHours: number): number {
  const counts = new Map<number, number>()
  for (const length of lengths) {
    const samples = Math.round(length / gapHours)
    counts.set(samples, (counts.get(samples) ?? 0) + 1)
  }
  let worst = 0
  let sum = 0
  for (const samples of [...counts.keys()].toSorted(ascending)) {
    const below = (samples - 0.5) * gapHours
    worst = Math.max(worst, Math.abs(cdf(below) - sum / lengths.length))
    sum += counts.get(samples) as number
    worst = Math.max(worst, Math.abs(cdf(below + gapHours) - sum / lengths.length))
  }
  return worst
}
