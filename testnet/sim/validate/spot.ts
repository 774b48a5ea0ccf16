/** Reads spot instance traces for validation check V16, and fits two-phase exponential distributions to them. */
import { readSpot } from '../churn/trace.ts'
import { type Distribution, hyperexponential } from '../math/distribution.ts'
import { exp } from '../../../protocol/math.ts'
import { ascending, mean } from '../math/statistics.ts'

/**
 * The lengths in hours of the periods in which capacity was up or down. The first and last period of each trace are
 * dropped, because they are truncated.
 */
export interface UpDownPeriods {
  up: number[]
  down: number[]
  /** Share of the samples in which capacity was up. */
  availability: number
  /** Hours between two samples. */
  gapHours: number
}

/**
 * Extracts the periods of one trace. Capacity counts as up while at least `size` instances are up.
 * @throws TraceError
 */
export function extractPeriods(file: string, text: string, size = 1): UpDownPeriods {
  const { counts, stepMs } = readSpot(file, text)
  const isUpAt = counts.map((count) => count >= size)
  const gapHours = stepMs / 3_600_000
  const periods: Array<{ isUp: boolean; samples: number }> = []
  for (const isUp of isUpAt) {
    const last = periods.at(-1)
    if (last?.isUp === isUp) last.samples++
    else periods.push({ isUp, samples: 1 })
  }
  const inner = periods.slice(1, -1)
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
export function mergePeriods(traces: readonly UpDownPeriods[]): UpDownPeriods {
  return {
    up: traces.flatMap(({ up }) => up),
    down: traces.flatMap(({ down }) => down),
    availability: mean(traces.map(({ availability }) => availability)),
    gapHours: mean(traces.map(({ gapHours }) => gapHours))
  }
}

/**
 * Fits a maximum-likelihood two-phase exponential distribution to these lengths by expectation maximisation. The
 * initial values come from thirds of the sorted lengths, so the result is deterministic.
 */
export function fitTwoPhase(lengths: readonly number[], rounds = 500): Distribution {
  const sorted = lengths.toSorted(ascending)
  const third = Math.max(1, Math.floor(sorted.length / 3))
  let shortProbability = 0.67
  let shortMean = mean(sorted.slice(0, 2 * third))
  let longMean = mean(sorted.slice(-third))
  if (!(longMean > shortMean)) longMean = shortMean * 2
  for (let round = 0; round < rounds; round++) {
    let weight = 0
    let shortSum = 0
    let longSum = 0
    for (const x of sorted) {
      const a = (shortProbability / shortMean) * exp(-x / shortMean)
      const b = ((1 - shortProbability) / longMean) * exp(-x / longMean)
      const shortPosterior = a + b === 0 ? 0 : a / (a + b)
      weight += shortPosterior
      shortSum += shortPosterior * x
      longSum += (1 - shortPosterior) * x
    }
    shortProbability = Math.min(0.999, Math.max(0.001, weight / sorted.length))
    shortMean = shortSum / weight
    longMean = longSum / (sorted.length - weight)
  }
  return hyperexponential(shortProbability, shortMean, longMean)
}

/**
 * The Kolmogorov-Smirnov distance between discretized lengths and a distribution. A length of m samples represents all
 * lengths from m - 1/2 to m + 1/2 intervals, so the two are compared at the midpoints between samples.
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
    const lowerEdge = (samples - 0.5) * gapHours
    worst = Math.max(worst, Math.abs(cdf(lowerEdge) - sum / lengths.length))
    sum += counts.get(samples) as number
    worst = Math.max(worst, Math.abs(cdf(lowerEdge + gapHours) - sum / lengths.length))
  }
  return worst
}
