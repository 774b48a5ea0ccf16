/** Means and confidence intervals for a value that was measured in several runs. */
import { mean, meanInterval } from '../sim/math/statistics.ts'
import { METRICS } from '../sim/metrics/metrics.ts'
import type { MetricValues } from '../sim/metrics/values.ts'

/**
 * The minimum number of runs for a confidence interval. Even the full range of five samples misses the true median 6 %
 * of the time; with six samples it is 3 %.
 */
export const MIN_RUNS_FOR_INTERVAL = 6

/** An estimate over runs: the mean, its 95 % confidence interval if there are enough runs, and the range. */
export interface RunEstimate {
  value: number
  /** Bounds of the interval; null with fewer than `MIN_RUNS_FOR_INTERVAL` runs. */
  low: number | null
  high: number | null
  /** The smallest and the largest value. */
  least: number
  most: number
  /** Number of runs that have the value. */
  n: number
}

/** @param values must not be empty */
export function estimate(values: readonly number[]): RunEstimate {
  const { value, low, high, n } = meanInterval(values)
  const range = { least: Math.min(...values), most: Math.max(...values) }
  return n < MIN_RUNS_FOR_INTERVAL ? { value, low: null, high: null, ...range, n } : { value, low, high, ...range, n }
}

/**
 * The mean and error band for a plot. The band is the confidence interval, or the range if there are too few runs.
 * @param validRange the metric's valid range, to which the band is clamped
 */
export function band(
  values: readonly number[],
  validRange: { least: number; most: number }
): { y: number; low?: number; high?: number } {
  if (values.length < 2) return { y: mean(values) }
  const { value, low, high, least, most } = estimate(values)
  return { y: value, low: Math.max(validRange.least, low ?? least), high: Math.min(validRange.most, high ?? most) }
}

/**
 * The error bound for a ratio that was exactly 0 or 1 in all runs, by the rule of three: an event that never occurred
 * in n independent trials has a probability below 3/n, with 95 % confidence. Returns undefined for other metrics and
 * values.
 */
export function ruleOfThreeBound(metric: string, value: number, runs: readonly MetricValues[]): number | undefined {
  const { kind, unit, under: denominators = [] } = METRICS[metric] ?? {}
  if (kind !== 'ratio' || unit !== '1' || (value !== 0 && value !== 1)) return undefined
  const trials = runs.reduce(
    (sum, { counters }) => sum + denominators.reduce((all, name) => all + (counters[name] ?? 0), 0),
    0
  )
  return trials > 3 ? 3 / trials : undefined
}
