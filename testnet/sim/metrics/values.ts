/** The metrics of one run as plain data, for files and for other threads. */

import type { Metric } from './metric.ts'

/**
 * A summary of a distribution over the measured phase. If `n` is 0, the statistics are null, because JSON has no NaN.
 */
export interface DistributionValue {
  n: number
  sum: number
  mean: number | null
  min: number | null
  max: number | null
  /**
   * The 5th percentile: the smallest value that is at or above 5 % of all values. The other percentiles are defined
   * likewise.
   */
  p5: number | null
  p25: number | null
  p50: number | null
  p75: number | null
  p90: number | null
  p95: number | null
  p99: number | null
  /**
   * Points for plotting the CDF: a value, and the fraction of all values at or below it. Both ascend. There are at most
   * 201 points, and the last has fraction 1.
   */
  cdf: Array<[value: number, part: number]>
}

/**
 * A time series over the whole run, including the init and transition (warm-up) phases. Each point is the mean of the
 * values recorded in one time bucket.
 */
export interface SeriesValue {
  bucketMs: number
  /** Each bucket's start time in simulated ms, and its mean. Empty buckets are omitted. */
  points: Array<[atMs: number, value: number]>
}

/**
 * All metrics of one run, keyed by their names in `METRICS`. A name may end in `/label` if its metric declares a label
 * (for example a node class or a bucket). Only recorded metrics are present. A ratio is present if any counter in its
 * denominator is. Keys are in alphabetical order.
 */
export interface MetricValues {
  counters: Record<string, number>
  distributions: Record<string, DistributionValue>
  series: Record<string, SeriesValue>
  /** Most ratios are between 0 and 1. A ratio is null if its denominator is 0. */
  ratios: Record<string, number | null>
  /** The schema of any custom metrics that an observer module declared. */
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
