/**
 * Probability distributions of durations. They can also sample the residual time of an interval in progress, so that a
 * simulation can start in its steady state.
 */
import { exp, ln, pow } from '../../../protocol/math.ts'
import type { Stream } from './random.ts'

/** A distribution of positive numbers, in the unit of its parameters. */
export interface Distribution {
  /** A name for reports, like `weibull(0.608, 3.66)`. */
  readonly name: string
  readonly mean: number
  /** The probability of a value up to `x`. */
  cdf(x: number): number
  /** Draws a value. */
  sample(stream: Stream): number
  /**
   * Samples the residual time of an interval observed at a random moment. Long intervals are more likely to be
   * observed.
   */
  residual(stream: Stream): number
}

/** The exponential distribution, which has a constant hazard. */
export function exponential(mean: number): Distribution {
  assertPositive('mean', mean)
  return {
    name: `exponential(${mean})`,
    mean,
    cdf: (x) => 1 - exp(-Math.max(0, x) / mean),
    sample: (stream) => mean * stream.exponential(),
    residual: (stream) => mean * stream.exponential()
  }
}

/** The Weibull distribution. With a shape below 1 most values are short and a few very long. */
export function weibull(shape: number, scale: number): Distribution {
  assertPositive('shape', shape)
  assertPositive('scale', scale)
  const cdf = (x: number): number => 1 - exp(-pow(Math.max(0, x) / scale, shape))
  const sample = (stream: Stream): number => scale * pow(stream.exponential(), 1 / shape)
  const mean = scale * gamma(1 + 1 / shape)
  return { name: `weibull(${shape}, ${scale})`, mean, cdf, sample, residual: createResidualSampler(mean, cdf) }
}

/** The lognormal distribution. @param sigma standard deviation of the logarithm */
export function lognormal(median: number, sigma: number): Distribution {
  assertPositive('median', median)
  assertPositive('sigma', sigma)
  const mu = ln(median)
  const mean = exp(mu + (sigma * sigma) / 2)
  const cdf = (x: number): number => (x <= 0 ? 0 : normalCdf((ln(x) - mu) / sigma))
  const sample = (stream: Stream): number => exp(mu + sigma * stream.normal())
  return { name: `lognormal(${median}, ${sigma})`, mean, cdf, sample, residual: createResidualSampler(mean, cdf) }
}

/**
 * The Pareto distribution, with minimum value `minimum`.
 * @param alpha the tail exponent; it must be above 1 for the mean to exist
 */
export function pareto(alpha: number, minimum: number): Distribution {
  assertPositive('least', minimum)
  if (!(alpha > 1)) throw new RangeError(`pareto: alpha is ${alpha}; it must be above 1, or there is no mean`)
  const mean = (alpha * minimum) / (alpha - 1)
  const cdf = (x: number): number => (x <= minimum ? 0 : 1 - pow(minimum / x, alpha))
  const sample = (stream: Stream): number => minimum * pow(stream.uniform(), -1 / alpha)
  return { name: `pareto(${alpha}, ${minimum})`, mean, cdf, sample, residual: createResidualSampler(mean, cdf) }
}

/**
 * A mixture of two exponential distributions, as seen in the availability of spot instances.
 * @param firstProbability the probability of the first component
 */
export function hyperexponential(firstProbability: number, meanFirst: number, meanSecond: number): Distribution {
  if (!(firstProbability > 0 && firstProbability < 1))
    throw new RangeError(`hyperexponential: chance ${firstProbability} is not between 0 and 1`)
  assertPositive('mean', meanFirst)
  assertPositive('mean', meanSecond)
  const mean = firstProbability * meanFirst + (1 - firstProbability) * meanSecond
  const pick = (stream: Stream, chance: number): number =>
    (stream.uniform() < chance ? meanFirst : meanSecond) * stream.exponential()
  return {
    name: `hyperexponential(${firstProbability}; ${meanFirst}, ${meanSecond})`,
    mean,
    cdf: (x) =>
      x <= 0 ? 0 : 1 - firstProbability * exp(-x / meanFirst) - (1 - firstProbability) * exp(-x / meanSecond),
    sample: (stream) => pick(stream, firstProbability),
    // Each component is observed in proportion to its share of the time. The residual of an exponential interval is
    // also exponential.
    residual: (stream) => pick(stream, (firstProbability * meanFirst) / mean)
  }
}

/** Always the same value. */
export function constant(value: number): Distribution {
  assertPositive('value', value)
  return {
    name: `constant(${value})`,
    mean: value,
    cdf: (x) => (x >= value ? 1 : 0),
    sample: () => value,
    residual: (stream) => value * stream.uniform()
  }
}

/** A distribution in which every value is multiplied by `factor`. */
export function scaled(base: Distribution, factor: number): Distribution {
  assertPositive('factor', factor)
  return {
    name: `${factor} x ${base.name}`,
    mean: base.mean * factor,
    cdf: (x) => base.cdf(x / factor),
    sample: (stream) => base.sample(stream) * factor,
    residual: (stream) => base.residual(stream) * factor
  }
}

/**
 * Returns a sampler of residual times. They follow the equilibrium distribution, with density (1 - F) / mean. Samples
 * come from a table that is built on first use. Its points are spaced geometrically to cover heavy tails.
 */
function createResidualSampler(mean: number, cdf: (x: number) => number): (stream: Stream) => number {
  let table: { x: Float64Array; share: Float64Array } | undefined
  return (stream) => {
    table ??= equilibrium(mean, cdf)
    const { x, share } = table
    const u = stream.uniform() * (share.at(-1) as number)
    let low = 0
    let high = share.length - 1
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if ((share[middle] as number) < u) low = middle
      else high = middle
    }
    const from = share[low] as number
    const to = share[high] as number
    const fraction = to > from ? (u - from) / (to - from) : 0
    return (x[low] as number) + fraction * ((x[high] as number) - (x[low] as number))
  }
}

/** Table points per factor of e. The table ranges from a millionth of the mean to where the tail is below 1e-9. */
const POINTS_PER_E_FOLD = 200

/** Tabulates the equilibrium distribution: `share` holds its CDF at each point of `x`. */
function equilibrium(mean: number, cdf: (x: number) => number): { x: Float64Array; share: Float64Array } {
  const xs = [0]
  for (let x = mean * 1e-6; ; x *= exp(1 / POINTS_PER_E_FOLD)) {
    xs.push(x)
    if (1 - cdf(x) < 1e-9 || x > mean * 1e9) break
  }
  const share = new Float64Array(xs.length)
  for (let i = 1; i < xs.length; i++) {
    const from = xs[i - 1] ?? 0
    const to = xs[i] ?? 0
    const middle = (from + to) / 2
    // Simpson's rule over the survival function.
    const area = ((to - from) / 6) * (2 + 4 - cdf(from) - 4 * cdf(middle) - cdf(to))
    share[i] = (share[i - 1] as number) + area / mean
  }
  return { x: Float64Array.from(xs), share }
}

/** The gamma function, by Lanczos' approximation (g = 7, n = 9). It is accurate to 1e-14 for the values used here. */
export function gamma(x: number): number {
  const c = [
    0.99999999999980993, 676.5203681218851, -1259.1392167224028, 771.32342877765313, -176.61502916214059,
    12.507343278686905, -0.13857109526572012, 9.9843695780195716e-6, 1.5056327351493116e-7
  ]
  if (!(x > 0)) throw new RangeError(`gamma: ${x} is not above 0`)
  const z = x - 1
  const sum = c.slice(1).reduce((total, coefficient, i) => total + coefficient / (z + i + 1), c[0] as number)
  const t = z + 7.5
  return Math.sqrt(2 * Math.PI) * pow(t, z + 0.5) * exp(-t) * sum
}

/** The standard normal CDF, using `erfcc` from Numerical Recipes. It is accurate to 1.2e-7. */
export function normalCdf(x: number): number {
  const z = Math.abs(x) / Math.SQRT2
  const t = 1 / (1 + 0.5 * z)
  const c = [
    -1.26551223, 1.00002368, 0.37409196, 0.09678418, -0.18628806, 0.27886807, -1.13520398, 1.48851587, -0.82215223,
    0.17087277
  ]
  const polynomial = c.reduceRight((sum, coefficient) => sum * t + coefficient, 0)
  const tail = (t * exp(-z * z + polynomial)) / 2
  return x > 0 ? 1 - tail : tail
}

function assertPositive(parameterName: string, value: number): void {
  if (!(value > 0) || value === Infinity)
    throw new RangeError(`${parameterName} is ${value}; it must be above 0 and finite`)
}
