/** Records the metrics of a run. It accepts only names of `METRICS`, and gives plain data at the end. */
import { Digest } from './digest.ts'
import type { Metric, MetricKind } from './metric.ts'
import { METRICS, metricOf } from './metrics.ts'
import type { Recorder } from './recorder.ts'
import type { MetricValues, SeriesValue } from './values.ts'
import { SwarmError } from '../../../protocol/errors.ts'

/** A metric that does not exist, or is used as another kind: a mistake in a part or in an observer module. */
export class MetricError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('MetricError', 'unknown-metric', message, options)
  }
}

/** Lengths that a bucket of a series may have, in ms. */
const BUCKETS_MS = [
  1, 10, 100, 250, 500, 1_000, 2_000, 5_000, 10_000, 15_000, 30_000, 60_000, 120_000, 300_000, 600_000, 900_000,
  1_800_000, 3_600_000, 7_200_000, 21_600_000, 43_200_000, 86_400_000, 604_800_000
]

/** Length of the buckets of a series that covers `durationMs`. There are at most 240 of them. */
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
  /** When the first bucket of this length begins. */
  #bucketsFromMs = 0
  #now: () => number
  #counters = new Map<string, number>()
  #distributions = new Map<string, Digest>()
  #series = new Map<string, Series>()
  #own = new Map<string, Metric>()

  /** @param now virtual ms */
  constructor(durationMs: number, now: () => number) {
    this.#durationMs = durationMs
    this.#bucketMs = bucketMsFor(durationMs)
    this.#now = now
  }

  /** Whether the measured phase has begun. Before that, counters and distributions ignore their values. */
  get isMeasuring(): boolean {
    return this.#isMeasuring
  }

  /** A new bucket begins with the measured phase, which has as many buckets as a run of its length. */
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
      this.#own.set(name, metric)
    }
  }

  /** @throws RangeError for a value that is not a finite number, as `sample` and `series` do */
  count(name: string, by = 1): void {
    if (!this.#isMeasuring) return
    if (!Number.isFinite(by))
      throw new RangeError(`${by} cannot be added to the counter '${name}'; use a finite number`)
    const before = this.#counters.get(name)
    if (before === undefined) this.#check(name, 'counter')
    this.#counters.set(name, (before ?? 0) + by)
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
      counters: sorted(this.#counters, (value) => value),
      distributions: sorted(this.#distributions, (digest) => digest.value()),
      series: sorted(this.#series, (series) => ({
        bucketMs: this.#bucketMs,
        points: [...series.points, lastPoint(series)]
      })),
      ratios: sorted(this.#ratios(), (value) => value),
      ...(this.#own.size === 0 ? {} : { own: sorted(this.#own, (metric) => metric) })
    }
  }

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
      const below = total(under)
      ratios.set(name, below === 0 ? null : total(over) / below)
    }
    return ratios
  }

  #check(name: string, kind: MetricKind): void {
    const metric = this.#own.get(name) ?? metricOf(name)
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

function sorted<V, R>(map: ReadonlyMap<string, V>, plain: (value: V) => R): Record<string, R> {
  const names = [...map.keys()].sort()
  return Object.fromEntries(names.map((name) => [name, plain(map.get(name) as V)]))
}
