/**
 * Paired differences between two cells (parameter combinations) of a sweep. Runs are paired by seed, so that both runs
 * of a pair had the same churn, delays and workload.
 */
import { UsageError } from '../../node/app/command/errors.ts'
import { mean } from '../sim/math/statistics.ts'
import { metricOf } from '../sim/metrics/metrics.ts'
import { estimate } from './estimate.ts'
import type { SummaryCell } from './summary.ts'
import { keyOf } from './table.ts'
import { isCount } from '../sim/metrics/zeros.ts'

/**
 * The difference in one statistic: the mean of B minus A over all pairs, with its 95 % Student's t confidence interval.
 */
export interface Difference {
  metric: string
  statistic: string
  unit: string
  a: number
  b: number
  difference: number
  /** Bounds of the interval; null if there are too few pairs. */
  low: number | null
  high: number | null
  /** The minimum and maximum difference over the pairs. */
  least: number
  most: number
  /** Number of pairs. */
  n: number
  /** True if the difference is significant: the interval does not contain 0. */
  isClear: boolean
  /** `A better`, `B better`, `differs`, or empty. */
  verdict: string
}

/** All differences of two cells. */
export interface CellDifference {
  a: Pick<SummaryCell, 'cell' | 'parameters'>
  b: Pick<SummaryCell, 'cell' | 'parameters'>
  seeds: number[]
  rows: Difference[]
}

/**
 * Compares two cells.
 * @param isSameCode whether one commit made both. Otherwise, a metric that a cell lacks may not have existed.
 * @throws UsageError if they have no seed in common
 */
export function compareCells(a: SummaryCell, b: SummaryCell, isSameCode = true): CellDifference {
  const seeds = a.seeds.filter((seed) => b.seeds.includes(seed))
  if (seeds.length === 0)
    throw new UsageError('the two have no seed in common, so there are no pairs', 'run both with the same --seeds')
  const [rowsOfA, rowsOfB] = [a, b].map((cell) => new Map(cell.rows.map((row) => [keyOf(row), row])))
  const allRows = new Map([...a.rows, ...b.rows].map((row) => [keyOf(row), row]))
  const rows = [...allRows].flatMap(([key, row]): Difference[] => {
    if (!isSameCode && !(rowsOfA?.has(key) && rowsOfB?.has(key))) return []
    const missing = isCount(row) ? 0 : null
    const pairs = seeds.flatMap((seed): Array<[number, number]> => {
      const left = rowsOfA?.get(key)?.values[a.seeds.indexOf(seed)] ?? missing
      const right = rowsOfB?.get(key)?.values[b.seeds.indexOf(seed)] ?? missing
      return typeof left === 'number' && typeof right === 'number' ? [[left, right]] : []
    })
    if (pairs.length === 0) return []
    return [difference(row, pairs)]
  })
  const identify = ({ cell, parameters }: SummaryCell): CellDifference['a'] => ({ cell, parameters })
  return { a: identify(a), b: identify(b), seeds, rows }
}

function difference(
  { metric, statistic, unit }: Pick<Difference, 'metric' | 'statistic' | 'unit'>,
  pairs: ReadonlyArray<readonly [a: number, b: number]>
): Difference {
  const left = pairs.map(([value]) => value)
  const right = pairs.map(([, value]) => value)
  const { value, low, high, least, most, n } = estimate(right.map((one, index) => one - (left[index] as number)))
  const isClear = low !== null && high !== null && (low > 0 || high < 0)
  const better = statistic === 'n' ? undefined : metricOf(metric)?.better
  const isBHigher = value > 0
  const verdict = !isClear
    ? ''
    : better === undefined
      ? 'differs'
      : (better === 'more') === isBHigher
        ? 'B better'
        : 'A better'
  const spread = { low, high, least, most }
  return { metric, statistic, unit, a: mean(left), b: mean(right), difference: value, ...spread, n, isClear, verdict }
}
