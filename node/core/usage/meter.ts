/** Tracks one GPU, or a lease's CPU and memory: the current values, their mean and peak, and their history. */
import { mergeSums, meansOf, Series, type Sums, sumsOf } from './series.ts'
import { type UsageSample, USAGE_METRICS, type UsageMeter, type UsagePoint } from './view.ts'

export class Meter {
  readonly #identity: Pick<UsageMeter, 'unit' | 'model'>
  #memoryTotalMib: number | undefined
  readonly #series: Series
  #latest: UsageSample = {}
  #peak: UsageSample = {}
  #sums: Sums = {}

  constructor(identity: Pick<UsageMeter, 'unit' | 'model'>, series = new Series()) {
    this.#identity = identity
    this.#series = series
  }

  add(at: number, levels: UsageSample, memoryTotalMib?: number): void {
    this.#latest = levels
    this.#memoryTotalMib = memoryTotalMib ?? this.#memoryTotalMib
    this.#series.add(at, levels)
    this.#sums = mergeSums(this.#sums, sumsOf(levels))
    for (const name of USAGE_METRICS)
      if (levels[name] !== undefined) this.#peak[name] = Math.max(this.#peak[name] ?? 0, levels[name])
  }

  view(): UsageMeter {
    return { ...this.summary(), series: this.#series.view() }
  }

  summary(): Omit<UsageMeter, 'series'> {
    return {
      ...this.#identity,
      ...(this.#memoryTotalMib === undefined ? {} : { memoryTotalMib: this.#memoryTotalMib }),
      now: this.#latest,
      mean: meansOf(this.#sums),
      peak: { ...this.#peak }
    }
  }

  points(now: number): UsagePoint[] {
    return this.#series.points(now)
  }
}
