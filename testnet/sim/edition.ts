/**
 * The version ("edition") of the metric definitions. Later editions fix metrics and add new ones, while the simulated
 * events stay the same. A manifest records its edition, so that `sim verify` can compute the metrics the same way.
 *
 * - Edition 1 is implied by a manifest without an edition. `gossip_latency` and `gossip_hops` also counted nodes that
 *   rejoined after a message was published, confidence intervals needed only two runs, and the short-job warning also
 *   applied to jobs of equal length.
 * - Edition 2 left out counters that stayed at zero, so their means were too high. A lost lead was no suspicion.
 * - Edition 3 had no `wire_bytes_sent`.
 * - Edition 4 is the current one.
 */
import type { MetricValues } from './metrics/values.ts'
import { SCHEDULING_METRICS } from './metrics/scheduling.ts'

export type Edition = 1 | 2 | 3 | 4

/** The edition of new results. */
export const EDITION: Edition = 4

/** The edition that added each metric, if it was not the first. */
const ADDED_IN: Readonly<Record<string, number>> = {
  record_first_time: 2,
  restart_time: 3,
  discovery_time: 3,
  wire_bytes_sent: 4,
  ...Object.fromEntries(Object.keys(SCHEDULING_METRICS).map((name) => [name, 3]))
}

export function hasMetric(edition: Edition, name: string): boolean {
  return (ADDED_IN[name.split('/')[0] as string] ?? 1) <= edition
}

/** Leaves out the metrics that an edition does not have. */
export function metricsOf(edition: Edition, values: MetricValues): MetricValues {
  if (edition === EDITION) return values
  const withoutAdded = <V>(byName: Record<string, V>): Record<string, V> =>
    Object.fromEntries(Object.entries(byName).filter(([name]) => hasMetric(edition, name)))
  return {
    ...values,
    counters: withoutAdded(values.counters),
    distributions: withoutAdded(values.distributions),
    series: withoutAdded(values.series),
    ratios: withoutAdded(values.ratios)
  }
}
