/**
 * Later versions correct metrics and add new ones, while the traces stay the same. A manifest names the edition of its
 * metrics, so that `sim verify` can work them out as they were.
 *
 * - Edition 1 has no name in its manifests. `gossip_latency` and `gossip_hops` also counted nodes that came back after a
 *   message was published, intervals began with two runs, and jobs of equal length were called short ones.
 * - Edition 2 is the current one.
 */
import type { MetricValues } from './metrics/values.ts'

export type Edition = 1 | 2

/** The edition of new results. */
export const EDITION: Edition = 2

/** Metrics that edition 1 does not have. */
const ADDED: ReadonlySet<string> = new Set(['record_first_time'])

/** Leaves out the metrics that an edition does not have. */
export function metricsOf(edition: Edition, values: MetricValues): MetricValues {
  if (edition === EDITION) return values
  const old = <V>(all: Record<string, V>): Record<string, V> =>
    Object.fromEntries(Object.entries(all).filter(([name]) => !ADDED.has(name.split('/')[0] as string)))
  return {
    ...values,
    counters: old(values.counters),
    distributions: old(values.distributions),
    series: old(values.series),
    ratios: old(values.ratios)
  }
}
