/** How a metric is declared. */

/**
 * Counters and distributions cover the measured phase, and series the whole run. A ratio is made of counters at the
 * end: the sum of those in `over` divided by the sum of those in `under`. `fairness` is Jain's index of a distribution
 * and is listed with the ratios.
 */
export type MetricKind = 'counter' | 'distribution' | 'series' | 'ratio' | 'fairness'

/** One metric of the schema. */
export interface Metric {
  kind: MetricKind
  /** For example `ms` or `bytes`; `1` if it has no unit. */
  unit: string
  /** What is measured, in a sentence or two. Reports show it. */
  what: string
  /** What a `/label` after the name stands for. Metrics without it have no labels. */
  label?: string
  /** For a ratio, the counters that are divided; for fairness, its distribution. */
  over?: readonly string[]
  /** For a ratio, the counters by which is divided. */
  under?: readonly string[]
  /** Whether more or less is better, for comparisons. Absent if neither is. */
  better?: 'more' | 'less'
}
