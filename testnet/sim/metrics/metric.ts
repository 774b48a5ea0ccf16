/** The types for declaring a metric. */

/**
 * Counters and distributions cover the measured phase, and series cover the whole run. A ratio is computed at the end:
 * the sum of the counters in `over` divided by the sum of those in `under`. `fairness` is Jain's index of a
 * distribution, and is listed with the ratios.
 */
export type MetricKind = 'counter' | 'distribution' | 'series' | 'ratio' | 'fairness'

/** One metric of the schema. */
export interface Metric {
  kind: MetricKind
  /** For example `ms` or `bytes`; `1` if it has no unit. */
  unit: string
  /** A description of one or two sentences, shown in reports. */
  what: string
  /** The meaning of a `/label` suffix on the metric's name. If absent, the metric takes no labels. */
  label?: string
  /** For a ratio, the counters in the numerator. For fairness, the source distribution. */
  over?: readonly string[]
  /** For a ratio, the counters in the denominator. */
  under?: readonly string[]
  /** Whether more or less is better, for comparisons. Absent if neither is. */
  better?: 'more' | 'less'
}
