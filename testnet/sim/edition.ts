/**
 * The version ("edition") of the metric definitions. Later editions fix metrics and add new ones, while the simulated
 * events stay the same. A manifest records its edition, so that `sim verify` can compute the metrics the same way.
 *
 * - Edition 1 is implied by a manifest without an edition. `gossip_latency` and `gossip_hops` also counted nodes that
 *   rejoined after a message was published, confidence intervals needed only two runs, and the short-job warning also
 *   applied to jobs of equal length.
 * - Edition 2 is the current one.
 */
import type { MetricValues } from './metrics/values.ts'

export type Edition = 1 | 2

/** The edition of new results. */
export const EDITION: Edition = 2

/** Metrics that edition 1 does not have. */
const METRICS_ADDED_IN_EDITION_2: ReadonlySet<string> = new Set(['record_first_time'])

/** Leaves out the metrics that an edition does not have. */
export function metricsOf(edition: Edition, values: MetricValues): MetricValues {
  if (edition === EDITION) return values
  const withoutAdded = <V>(byName: Record<string, V>): Record<string, V> =>
    Object.fromEntries(
      Object.entries(byName).filter(([name]) => !METRICS_ADDED_IN_EDITION_2.has(name.split('/')[0] as string))
    )
  return {
    ...values,
    counters: withoutAdded(values.counters),
    distributions: withoutAdded(values.distributions),
    series: withoutAdded(values.series),
    ratios: withoutAdded(values.ratios)
  }
}
