/**
 * Latency jitter. Each message gets a lognormal factor from a table of 4,096 quantiles, which costs only one random
 * draw.
 */
import { exp } from '../../../protocol/math.ts'
import { Purpose } from '../math/random.ts'
import { NodeDraws } from './draws.ts'

const TABLE_SIZE = 4_096
/** The right shift that turns 32 random bits into a table index. */
const SHIFT = 20

let cachedQuantiles: Float64Array | undefined

/** Multiplies delays by random factors, whose median is 1. */
export class Jitter {
  readonly sigma: number
  #draws: NodeDraws
  #factors: Float64Array

  /** @param sigma standard deviation of the factor's logarithm; 0 for no jitter */
  constructor(nodes: number, seed: number, sigma: number) {
    if (!(sigma >= 0 && sigma <= 3)) throw new RangeError(`jitter ${sigma}; 0 to 3 is accepted`)
    this.sigma = sigma
    this.#draws = new NodeDraws(sigma === 0 ? 0 : nodes, seed, Purpose.latency)
    this.#factors = sigma === 0 ? new Float64Array(0) : normalQuantiles().map((z) => exp(sigma * z))
  }

  /**
   * Returns a message's jittered delay in integer ms, at least 1.
   * @param from the sender, whose random stream is used
   */
  apply(from: number, ms: number): number {
    const delay = this.sigma === 0 ? ms : ms * (this.#factors[this.#draws.uint32(from) >>> SHIFT] as number)
    return delay < 1.5 ? 1 : Math.round(delay)
  }
}

/**
 * The standard normal quantiles at the midpoints of `TABLE_SIZE` equal-probability intervals, computed by integrating
 * the density.
 */
export function normalQuantiles(): Float64Array {
  if (cachedQuantiles !== undefined) return cachedQuantiles
  const quantiles = new Float64Array(TABLE_SIZE)
  const step = 1 / 1_024
  let cumulative = 0
  let index = 0
  for (let x = -6; x < 6 && index < TABLE_SIZE; x += step) {
    const middle = x + step / 2
    const mass = exp(-(middle * middle) / 2) * step * 0.3989422804014327
    while (index < TABLE_SIZE && (index + 0.5) / TABLE_SIZE <= cumulative + mass) {
      quantiles[index] = x + (step * ((index + 0.5) / TABLE_SIZE - cumulative)) / mass
      index++
    }
    cumulative += mass
  }
  cachedQuantiles = quantiles
  return quantiles
}
