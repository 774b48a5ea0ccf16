/** Statistics over replications (repeated runs of a scenario): confidence intervals, quantiles and distances. */
import { pow } from '../../../protocol/math.ts'

/** An estimate with its 95 % confidence interval. */
export interface Estimate {
  value: number
  low: number
  high: number
  /** Number of replications. */
  n: number
}

/** The arithmetic mean; NaN if there are no values. */
export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length
}

/** The sample variance, with n - 1; 0 for a single value. */
export function variance(values: readonly number[]): number {
  if (values.length < 2) return 0
  const average = mean(values)
  return values.reduce((sum, value) => sum + (value - average) ** 2, 0) / (values.length - 1)
}

/**
 * A quantile with linear interpolation (type 7 of Hyndman and Fan, the default of R and numpy).
 * @param sorted in ascending order
 */
export function quantile(sorted: ArrayLike<number>, q: number): number {
  if (sorted.length === 0) return Number.NaN
  const position = (sorted.length - 1) * q
  const lowerIndex = Math.floor(position)
  const low = sorted[lowerIndex] as number
  const high = sorted[Math.min(lowerIndex + 1, sorted.length - 1)] as number
  return low + (high - low) * (position - lowerIndex)
}

/** The mean over replications with its 95 % t interval. With a single replication the interval's bounds are NaN. */
export function meanInterval(values: readonly number[]): Estimate {
  const n = values.length
  const value = mean(values)
  if (n < 2) return { value, low: Number.NaN, high: Number.NaN, n }
  const halfWidth = tQuantile95(n - 1) * Math.sqrt(variance(values) / n)
  return { value, low: value - halfWidth, high: value + halfWidth, n }
}

/**
 * Fisher's least significant difference (95 %): how far apart the means of two cells (parameter combinations) must be
 * to differ by more than chance. Cells in one replication share random streams, so their common variation is not
 * counted as noise.
 * @param cells each cell's values, for the same replications
 * @returns undefined if there are too few values to estimate the noise
 */
export function leastSignificantDifference(cells: ReadonlyArray<readonly number[]>): number | undefined {
  const runs = cells[0]?.length ?? 0
  if (cells.length < 2 || runs < 2) return undefined
  const grandMean = mean(cells.flat())
  const runMeans = Array.from({ length: runs }, (_, run) => mean(cells.map((values) => values[run] as number)))
  const squares = cells.reduce((sum, values) => {
    const cellMean = mean(values)
    return (
      sum +
      values.reduce(
        (subtotal, value, run) => subtotal + (value - cellMean - (runMeans[run] as number) + grandMean) ** 2,
        0
      )
    )
  }, 0)
  const degrees = (cells.length - 1) * (runs - 1)
  return tQuantile95(degrees) * Math.sqrt((2 * squares) / degrees / runs)
}

/**
 * The Kolmogorov-Smirnov distance between the empirical distribution of `values` and `cdf`.
 * @param points for speed, check only this many values
 */
export function ksDistance(values: readonly number[], cdf: (x: number) => number, points = values.length): number {
  const sorted = values.toSorted(ascending)
  const step = Math.max(1, Math.floor(sorted.length / points))
  let worst = 0
  for (let i = 0; i < sorted.length; i += step) {
    const expected = cdf(sorted[i] as number)
    worst = Math.max(worst, Math.abs(expected - i / sorted.length), Math.abs(expected - (i + 1) / sorted.length))
  }
  return worst
}

/**
 * The 97.5 % quantile of Student's t distribution. It comes from a table up to 30 degrees of freedom, and from the
 * Cornish-Fisher expansion above.
 */
export function tQuantile95(degrees: number): number {
  const table = [
    12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228, 2.201, 2.179, 2.16, 2.145, 2.131, 2.12, 2.11,
    2.101, 2.093, 2.086, 2.08, 2.074, 2.069, 2.064, 2.06, 2.056, 2.052, 2.048, 2.045, 2.042
  ]
  if (degrees < 1) return Number.NaN
  const z = 1.959964
  return table[degrees - 1] ?? z + (pow(z, 3) + z) / (4 * degrees)
}

/** Compares numbers for `sort`. */
export function ascending(a: number, b: number): number {
  return a - b
}
