/** The schema of all metrics that a run can have, by name. Files and reports use it. */
import { DHT_METRICS } from './dht.ts'
import { GOSSIP_METRICS } from './gossip.ts'
import { MACHINE_METRICS } from './machines.ts'
import type { Metric } from './metric.ts'
import { NODE_METRICS } from './nodes.ts'
import { SCHEDULING_METRICS } from './scheduling.ts'

/** The metrics of a run with jobs. */
export const JOB_METRICS: Readonly<Record<string, Metric>> = { ...MACHINE_METRICS, ...SCHEDULING_METRICS }

/** All metrics by name, in the order in which a report shows them. */
export const METRICS: Readonly<Record<string, Metric>> = Object.freeze({
  ...NODE_METRICS,
  ...DHT_METRICS,
  ...GOSSIP_METRICS,
  ...JOB_METRICS
})

/** The metric for a recorded name, which may have a label (`nodes_online/provider`); undefined if there is none. */
export function metricOf(name: string): Metric | undefined {
  const slash = name.indexOf('/')
  if (slash === -1) return METRICS[name]
  const metric = METRICS[name.slice(0, slash)]
  return metric?.label === undefined ? undefined : metric
}
