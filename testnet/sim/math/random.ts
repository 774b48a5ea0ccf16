/**
 * The random streams of a run. Each purpose and node has its own, so an extra draw for one node's latency affects
 * neither its churn nor any other node.
 */
import { Sfc32 } from '../../../protocol/rng.ts'
import { exp, ln } from '../../../protocol/math.ts'

/** What a stream is for. The number is part of the stream's seed. */
export const Purpose = { churn: 1, latency: 2, workload: 3, protocol: 4, topology: 5, adversary: 6, probe: 7 } as const
export type Purpose = (typeof Purpose)[keyof typeof Purpose]

/** A stream of random numbers. */
export class Stream extends Sfc32 {
  /** Normal samples are generated in pairs. This caches the second one. */
  #spare = Number.NaN

  /** @param node index of the node; -1 for streams of the whole run */
  constructor(seed: number, purpose: Purpose, node = -1) {
    const a = mix(seed, purpose)
    const b = mix(a ^ node, 0x9e3779b9)
    super(a, b, mix(b, 0x243f6a88))
  }

  /** A uniform sample between 0 and 1. It is never 0, so its logarithm is finite. */
  uniform(): number {
    return (this.uint32() + 0.5) / 4_294_967_296
  }

  /** An exponential sample with mean 1. */
  exponential(): number {
    return -ln(this.uniform())
  }

  /** A standard normal number, by Marsaglia's polar method, which needs no sine. */
  normal(): number {
    const spare = this.#spare
    this.#spare = Number.NaN
    if (!Number.isNaN(spare)) return spare
    for (;;) {
      const u = 2 * this.uniform() - 1
      const v = 2 * this.uniform() - 1
      const s = u * u + v * v
      if (s >= 1 || s === 0) continue
      const factor = Math.sqrt((-2 * ln(s)) / s)
      this.#spare = v * factor
      return u * factor
    }
  }

  /** A Poisson sample. Means above 30 are split in half, since the multiplication method would need too many draws. */
  poisson(mean: number): number {
    if (mean > 30) return this.poisson(mean / 2) + this.poisson(mean - mean / 2)
    const threshold = exp(-mean)
    let count = 0
    for (let product = this.uniform(); product > threshold; product *= this.uniform()) count++
    return count
  }

  /** Shuffles a list in place (Fisher and Yates). */
  shuffle<T>(items: T[]): T[] {
    for (let i = items.length - 1; i > 0; i--) {
      const j = this.below(i + 1)
      const item = items[i] as T
      items[i] = items[j] as T
      items[j] = item
    }
    return items
  }
}

/** Mixes two words with the finaliser of murmur3. */
function mix(a: number, b: number): number {
  let h = (a ^ Math.imul(b | 0, 0x9e3779b1)) | 0
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}
