/**
 * A time series with bounded memory. Buckets start at ten seconds. Whenever there would be too many, adjacent ones are
 * merged: buckets span 20 s after 40 minutes, and about three minutes after five hours.
 */
import { type UsageSample, USAGE_METRICS, MAX_POINTS, type UsagePoint, type UsageSeries } from './view.ts'

const INITIAL_BUCKET_MS = 10_000

type MetricName = (typeof USAGE_METRICS)[number]
/** The sum and count of the samples of each metric. */
export type Sums = Partial<Record<MetricName, { sum: number; count: number }>>

export class Series {
  readonly #keepMs: number
  #startAt: number | undefined
  #everyMs = INITIAL_BUCKET_MS
  #entries: Sums[] = []

  /**
   * @param keepMs the minimum history to keep. Once it is covered, old buckets are dropped instead of merged
   * @param savedSeries a saved series to resume from
   */
  constructor(keepMs = Infinity, savedSeries?: UsageSeries) {
    this.#keepMs = keepMs
    if (savedSeries === undefined) return
    this.#startAt = savedSeries.startAt
    this.#everyMs = savedSeries.everyMs
    const count = Math.max(...USAGE_METRICS.map((name) => savedSeries[name]?.length ?? 0))
    this.#entries = Array.from({ length: count }, (_, at) =>
      sumsOf(Object.fromEntries(USAGE_METRICS.map((name) => [name, savedSeries[name]?.[at]])))
    )
  }

  add(at: number, levels: UsageSample): void {
    this.#startAt ??= at
    // If the clock was set back, `at` can precede the start. The sample then goes into the first bucket.
    while (at - this.#startAt >= this.#everyMs * MAX_POINTS) {
      if (this.#everyMs * MAX_POINTS < this.#keepMs) this.#halve()
      else this.#dropOldest(at)
    }
    const index = Math.max(0, Math.floor((at - this.#startAt) / this.#everyMs))
    while (this.#entries.length <= index) this.#entries.push({})
    this.#entries[index] = mergeSums(this.#entries[index], sumsOf(levels))
  }

  /** Drops old buckets to make room for a sample at this time. */
  #dropOldest(at: number): void {
    const startAt = this.#startAt ?? at
    const count = Math.floor((at - startAt) / this.#everyMs) - MAX_POINTS + 1
    this.#entries.splice(0, count)
    this.#startAt = startAt + count * this.#everyMs
  }

  #halve(): void {
    this.#everyMs *= 2
    const oldEntries = this.#entries
    const half = Math.ceil(oldEntries.length / 2)
    this.#entries = Array.from({ length: half }, (_, at) => mergeSums(oldEntries[2 * at], oldEntries[2 * at + 1]))
  }

  /** The mean of each bucket. Metrics that were never reported are omitted. */
  view(): UsageSeries {
    const means = this.#entries.map(meansOf)
    const reportedMetrics = USAGE_METRICS.filter((name) => means.some((levels) => levels[name] !== undefined))
    const values = reportedMetrics.map((name) => [name, means.map((levels) => levels[name] ?? null)])
    return { startAt: this.#startAt ?? 0, everyMs: this.#everyMs, ...(Object.fromEntries(values) as object) }
  }

  /** Like `view`, as points with relative times, for another node to add to its own series. */
  points(now: number): UsagePoint[] {
    return this.#entries.flatMap((entry, index) => {
      const agoMs = Math.max(0, now - (this.#startAt ?? 0) - index * this.#everyMs)
      return Object.keys(entry).length === 0 ? [] : [{ agoMs, ...meansOf(entry) }]
    })
  }
}

/** Converts a single sample to sums. */
export function sumsOf(levels: Partial<Record<MetricName, number | null | undefined>>): Sums {
  const presentMetrics = USAGE_METRICS.filter((name) => typeof levels[name] === 'number')
  return Object.fromEntries(presentMetrics.map((name) => [name, { sum: levels[name] as number, count: 1 }]))
}

export function mergeSums(first: Sums = {}, second: Sums = {}): Sums {
  const names = USAGE_METRICS.filter((name) => name in first || name in second)
  const total = (name: MetricName, part: 'sum' | 'count'): number =>
    (first[name]?.[part] ?? 0) + (second[name]?.[part] ?? 0)
  return Object.fromEntries(names.map((name) => [name, { sum: total(name, 'sum'), count: total(name, 'count') }]))
}

/** The means, rounded to one decimal. Metrics that were never reported are omitted. */
export function meansOf(sums: Sums): UsageSample {
  return Object.fromEntries(
    Object.entries(sums).map(([name, { sum, count }]) => [name, roundToOneDecimal(sum / count)])
  )
}

export function roundToOneDecimal(value: number): number {
  return Math.round(value * 10) / 10
}
