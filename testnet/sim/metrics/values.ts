/** The metrics of one run as plain data, for files and for other threads. */

import type { Metric } from './metric.ts'

/** The values of a distribution in the measured phase. If `n` is 0 the others are null, because JSON has no NaN. */
export interface DistributionValue {
  n: number
  sum: number
  mean: number | null
  min: number | null
  max: number | null
  /** The smallest value that at least 5 % of all values do not exceed; the others likewise. */
  p5: number | null
  p25: number | null
  p50: number | null
  p75: number | null
  p90: number | null
  p95: number | null
  p99: number | null
  /**
   * Points for a plot: a value, and the part of all values that do not exceed it. Both ascend. There are at most 201
   * points, and the last has part 1.
   */
  cdf: Array<[value: number, part: number]>
}

/**
 * A series over the whole run, including init and transition: the mean of the recorded values in each bucket of time.
 */
export interface SeriesValue {
  bucketMs: number
  /** Beginning of the bucket in ms of the run, and the mean. Buckets without values are left out. */
  points: Array<[atMs: number, value: number]>
}

/**
 * All metrics of one run by their names in `METRICS`. A name may end in `/label`, if METRICS says what the label is
 * (for example a node class or a bucket). Only recorded metrics are present. A ratio is present as soon as one of the
 * counters by which it divides is. Keys are in alphabetical order.
 */
export interface MetricValues {
  counters: Record<string, number>
  distributions: Record<string, DistributionValue>
  series: Record<string, SeriesValue>
  /** Most ratios are from 0 to 1. A ratio is null if nothing was tried. */
  ratios: Record<string, number | null>
  /** The schema of the metrics that an observer module declared, if there are any. */
  own?: Record<string, Metric>
}

/** One number of a run. */
export interface Scalar {
  /** Name of the metric, with its label. */
  metric: string
  /**
   * `value` for counters and ratios; `n`, `mean`, `min`, `max` and the percentiles for distributions; `mean` for
   * series.
   */
  statistic: string
  unit: string
  value: number
}
