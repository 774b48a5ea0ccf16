/**
 * A histogram in bounded memory. It has 128 buckets per power of two, each with a count and a sum. A quantile is the
 * mean of its bucket, and is within 0.8 % of the true value. Integers below 256 have their own buckets and are exact.
 * The same values in the same order give the same digest, bit for bit.
 */
import type { DistributionValue } from './values.ts'

const BUCKETS_PER_POWER = 128
/**
 * The range of binary exponents that have buckets: 2^-20 to 2^60. Smaller values count as 0, and larger ones use the
 * highest exponent.
 */
const MIN_EXPONENT = -20
const MAX_EXPONENT = 60
const CDF_POINTS = 200

const float = new Float64Array(1)
const words = new Uint32Array(float.buffer)
const HIGH_WORD_INDEX = new Uint8Array(Uint32Array.of(1).buffer)[0] === 1 ? 1 : 0

/** The buckets of one power of two. */
interface Page {
  counts: Float64Array
  sums: Float64Array
}

/** Collects non-negative values. */
export class Digest {
  n = 0
  sum = 0
  /** Sum of the squares of all values. */
  squares = 0
  min = Infinity
  max = -Infinity
  #zeros = 0
  #pages: Array<Page | undefined> = Array.from({ length: MAX_EXPONENT - MIN_EXPONENT + 1 })

  /** @throws RangeError if the value is negative or not finite */
  add(value: number): void {
    if (!(value >= 0 && value < Infinity))
      throw new RangeError(`${value} cannot be in a distribution; use a finite number from 0 on`)
    this.n++
    this.sum += value
    this.squares += value * value
    if (value < this.min) this.min = value
    if (value > this.max) this.max = value
    float[0] = value
    const highWord = words[HIGH_WORD_INDEX] as number
    const exponent = Math.min(MAX_EXPONENT, (highWord >>> 20) - 1023)
    if (exponent < MIN_EXPONENT) {
      this.#zeros++
      return
    }
    const page = this.#page(exponent)
    const bucket = (highWord >>> 13) & (BUCKETS_PER_POWER - 1)
    page.counts[bucket] = (page.counts[bucket] as number) + 1
    page.sums[bucket] = (page.sums[bucket] as number) + value
  }

  /** The smallest value that is at or above the fraction `q` of all values, or NaN if there are none. */
  quantile(q: number): number {
    return this.#quantiles([q])[0] as number
  }

  /** A serializable summary. */
  value(): DistributionValue {
    const { n, sum } = this
    if (n === 0) return { ...EMPTY_SUMMARY, cdf: [] }
    const [p5, p25, p50, p75, p90, p95, p99] = this.#quantiles([0.05, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99]) as SevenNumbers
    return { n, sum, mean: sum / n, min: this.min, max: this.max, p5, p25, p50, p75, p90, p95, p99, cdf: this.#cdf() }
  }

  /** @param fractions quantiles between 0 and 1, in ascending order */
  #quantiles(fractions: readonly number[]): number[] {
    const results: number[] = []
    let cumulativeCount = 0
    for (const [value, count] of this.#buckets()) {
      cumulativeCount += count
      while (
        results.length < fractions.length &&
        cumulativeCount >= Math.max(1, (fractions[results.length] as number) * this.n - 1e-9)
      )
        results.push(value)
    }
    while (results.length < fractions.length) results.push(this.n === 0 ? Number.NaN : this.max)
    return results
  }

  /** One point for each bucket, or about one for each half percent if there are many buckets. */
  #cdf(): Array<[number, number]> {
    const points: Array<[number, number]> = []
    let cumulativeCount = 0
    let nextPointAt = 0
    for (const [value, count] of this.#buckets()) {
      cumulativeCount += count
      if (cumulativeCount < nextPointAt && cumulativeCount < this.n) continue
      points.push([value, cumulativeCount / this.n])
      nextPointAt = cumulativeCount + this.n / CDF_POINTS
    }
    return points
  }

  /** Mean and count of all buckets with values, in ascending order. */
  *#buckets(): Generator<[value: number, count: number]> {
    if (this.#zeros > 0) yield [0, this.#zeros]
    for (const page of this.#pages) {
      if (page === undefined) continue
      for (let bucket = 0; bucket < BUCKETS_PER_POWER; bucket++) {
        const count = page.counts[bucket] as number
        if (count > 0) yield [(page.sums[bucket] as number) / count, count]
      }
    }
  }

  #page(exponent: number): Page {
    const existing = this.#pages[exponent - MIN_EXPONENT]
    if (existing !== undefined) return existing
    const page = { counts: new Float64Array(BUCKETS_PER_POWER), sums: new Float64Array(BUCKETS_PER_POWER) }
    this.#pages[exponent - MIN_EXPONENT] = page
    return page
  }
}

type SevenNumbers = [number, number, number, number, number, number, number]

const EMPTY_SUMMARY = {
  n: 0,
  sum: 0,
  mean: null,
  min: null,
  max: null,
  p5: null,
  p25: null,
  p50: null,
  p75: null,
  p90: null,
  p95: null,
  p99: null
}
