/** A run records only what happens. These functions add the zeros, without which a mean over runs is too high. */
import { Digest } from './digest.ts'
import type { Metric } from './metric.ts'
import { metricOf } from './metrics.ts'
import type { DistributionValue, MetricValues, Scalar } from './values.ts'

/** Adds a zero for each counter of `metrics`, and of the observer, that the run never counted. */
export function withZeroCounters(values: MetricValues, metrics: Readonly<Record<string, Metric>>): MetricValues {
  const names = Object.entries({ ...metrics, ...values.own })
    .filter(([, { kind, label }]) => kind === 'counter' && label === undefined)
    .map(([name]) => name)
  return { ...values, counters: filled(values.counters, names, () => 0) }
}

/** Gives all runs the counters and distributions that any of them has, such as those of one user. */
export function withSameMetrics<R extends { metrics: MetricValues }>(runs: readonly R[]): R[] {
  const counters = new Set(runs.flatMap(({ metrics }) => Object.keys(metrics.counters)))
  const distributions = new Set(runs.flatMap(({ metrics }) => Object.keys(metrics.distributions)))
  return runs.map((run) => {
    const { metrics } = run
    // Traffic has a sample for each node, even for one that sent nothing. Other distributions stay empty.
    const zerosFor = (name: string): DistributionValue =>
      zeros(name.startsWith('bytes_') ? (metrics.distributions['bytes_sent']?.n ?? 0) : 0)
    // Without any GPU online, utilization has no value, and neither have its parts.
    const ownCounters = [...counters].filter(
      (name) => metrics.ratios['utilization'] !== null || !name.startsWith('utilization_')
    )
    return {
      ...run,
      metrics: {
        ...metrics,
        counters: filled(metrics.counters, ownCounters, () => 0),
        distributions: filled(metrics.distributions, distributions, zerosFor)
      }
    }
  })
}

/** Whether a value counts something, so that it is zero in a run that lacks it. */
export function isCount({ metric, statistic }: Pick<Scalar, 'metric' | 'statistic'>): boolean {
  return statistic === 'n' || (statistic === 'value' && (metricOf(metric)?.kind ?? 'counter') === 'counter')
}

function filled<V>(values: Record<string, V>, names: Iterable<string>, make: (name: string) => V): Record<string, V> {
  const allNames = [...new Set([...Object.keys(values), ...names])].sort()
  return Object.fromEntries(allNames.map((name) => [name, values[name] ?? make(name)]))
}

function zeros(count: number): DistributionValue {
  const digest = new Digest()
  for (let added = 0; added < count; added++) digest.add(0)
  return digest.value()
}
