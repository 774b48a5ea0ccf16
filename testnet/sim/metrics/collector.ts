/** Records the metrics of a run. It accepts only names in `METRICS`, and returns the results as plain data. */
import { Digest } from './digest.ts'
import type { Metric, MetricKind } from './metric.ts'
import { METRICS, metricOf } from './metrics.ts'
import type { Recorder } from './recorder.ts'
import type { MetricValues, SeriesValue } from './values.ts'
import { SwarmError } from '../../../protocol/errors.ts'

/** A metric is unknown, or is used as the wrong kind. This is a bug in a simulator component or an observer module. */
export class MetricError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('MetricError', 'unknown-metric', message, options)
  }
}

/** The allowed bucket widths for a time series, in ms. */
const BUCKETS_MS = [
  1, 10, 100, 250, 500, 1_000, 2_000, 5_000, 10_000, 15_000, 30_000, 60_000, 120_000, 300_000, 600_000, 900_000,
  1_800_000, 3_600_000, 7_200_000, 21_600_000, 43_200_000, 86_400_000, 604_800_000
]

/** The bucket width for a series that covers `durationMs`, chosen to give at most 240 buckets. */
export function bucketMsFor(durationMs: number): number {
  return BUCKETS_MS.find((each) => each * 240 >= durationMs) ?? Math.ceil(durationMs / 240)
}

/** Finished buckets, and the one that is being filled. */
interface Series {
  points: SeriesValue['points']
  beginMs: number
  sum: number
  count: number
}

/** The recorder of one run. */
export class Collector implements Recorder {
  #isMeasuring = false
  #durationMs: number
  #bucketMs: number
  /** The start time of the first bucket with the current width. */
  #bucketsFromMs = 0
  #now: () => number
  #counters = new Map<string, number>()
  #distributions = new Map<string, Digest>()
  #series = new Map<string, Series>()
  #customMetrics = new Map<string, Metric>()

  /** @param now returns the virtual time in ms */
  constructor(durationMs: number, now: () => number) {
    this.#durationMs = durationMs
    this.#bucketMs = bucketMsFor(durationMs)
    this.#now = now
  }

  /** Whether the measured phase has begun. Before that, counters and distributions ignore their values. */
  get isMeasuring(): boolean {
    return this.#isMeasuring
  }

  /** Starting the measured phase begins a new bucket, and recomputes the bucket width for the rest of the run. */
  set isMeasuring(isMeasuring: boolean) {
    if (isMeasuring && !this.#isMeasuring) {
      this.#bucketsFromMs = this.#now()
      this.#bucketMs = bucketMsFor(this.#durationMs - this.#bucketsFromMs)
    }
    this.#isMeasuring = isMeasuring
  }

  /** Adds the metrics of an observer module. @throws MetricError for names that do not begin with `own_` */
  declare(metrics: Readonly<Record<string, Metric>>): void {
    for (const [name, metric] of Object.entries(metrics)) {
      if (!/^own_[a-z0-9_]+$/.test(name))
        throw new MetricError(`metric '${name}': names of own metrics must be lower case and begin with own_`)
      if (metric.kind === 'ratio' || metric.kind === 'fairness')
        throw new MetricError(`metric '${name}': an own metric must be a counter, a distribution or a series`)
      this.#customMetrics.set(name, metric)
    }
  }

  /** @throws RangeError if the value is not finite. `sample` and `series` do the same. */
  count(name: string, amount = 1): void {
    if (!this.#isMeasuring) return
    if (!Number.isFinite(amount))
      throw new RangeError(`${amount} cannot be added to the counter '${name}'; use a finite number`)
    const previous = this.#counters.get(name)
    if (previous === undefined) this.#check(name, 'counter')
    this.#counters.set(name, (previous ?? 0) + amount)
  }

  sample(name: string, value: number): void {
    if (!this.#isMeasuring) return
    let digest = this.#distributions.get(name)
    if (digest === undefined) {
      this.#check(name, 'distribution')
      digest = new Digest()
      this.#distributions.set(name, digest)
    }
    digest.add(value)
  }

  series(name: string, value: number): void {
    if (!Number.isFinite(value))
      throw new RangeError(`${value} cannot be recorded in the series '${name}'; use a finite number`)
    const from = this.#bucketsFromMs
    const beginMs = from + Math.floor((this.#now() - from) / this.#bucketMs) * this.#bucketMs
    let series = this.#series.get(name)
    if (series === undefined) {
      this.#check(name, 'series')
      series = { points: [], beginMs, sum: 0, count: 0 }
      this.#series.set(name, series)
    }
    if (series.beginMs !== beginMs) {
      series.points.push(lastPoint(series))
      Object.assign(series, { beginMs, sum: 0, count: 0 })
    }
    series.sum += value
    series.count++
  }

  /** All values so far, as plain data. */
  values(): MetricValues {
    return {
      counters: toSortedRecord(this.#counters, (value) => value),
      distributions: toSortedRecord(this.#distributions, (digest) => digest.value()),
      series: toSortedRecord(this.#series, (series) => ({
        bucketMs: this.#bucketMs,
        points: [...series.points, lastPoint(series)]
      })),
      ratios: toSortedRecord(this.#ratios(), (value) => value),
      ...(this.#customMetrics.size === 0 ? {} : { own: toSortedRecord(this.#customMetrics, (metric) => metric) })
    }
  }

  /**
   * Computes the derived metrics. In the schema, `over` lists the counters in the numerator, and `under` those in the
   * denominator.
   */
  #ratios(): Map<string, number | null> {
    const ratios = new Map<string, number | null>()
    const total = (names: readonly string[]): number =>
      names.reduce((sum, name) => sum + (this.#counters.get(name) ?? 0), 0)
    for (const [name, { kind, over = [], under = [] }] of Object.entries(METRICS)) {
      if (kind === 'fairness') {
        const digest = this.#distributions.get(over[0] as string)
        if (digest !== undefined) ratios.set(name, fairnessOf(digest))
      }
      if (kind !== 'ratio' || !under.some((each) => this.#counters.has(each))) continue
      const denominator = total(under)
      ratios.set(name, denominator === 0 ? null : total(over) / denominator)
    }
    return ratios
  }

  #check(name: string, kind: MetricKind): void {
    const metric = this.#customMetrics.get(name) ?? metricOf(name)
    if (metric === undefined)
      throw new MetricError(
        `there is no metric '${name}'; add it to METRICS (testnet/sim/metrics), or let the observer declare it`
      )
    if (metric.kind !== kind) throw new MetricError(`metric '${name}' is a ${metric.kind}, not a ${kind}`)
  }
}

/** The point of the bucket that is being filled. */
function lastPoint({ beginMs, sum, count }: Series): [atMs: number, value: number] {
  return [beginMs, sum / count]
}

/** Jain's fairness index. */
function fairnessOf({ n, sum, squares }: Digest): number {
  return squares === 0 ? 1 : (sum * sum) / (n * squares)
}

function toSortedRecord<V, R>(map: ReadonlyMap<string, V>, convert: (value: V) => R): Record<string, R> {
  const names = [...map.keys()].sort()
  return Object.fromEntries(names.map((name) => [name, convert(map.get(name) as V)]))
}
