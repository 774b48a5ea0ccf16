/** The search space of a study: a distribution for each parameter, random points, and the points of a grid. */
import type { Rng } from '../rng.ts'

/** The value of a parameter, as passed to the program. */
export type ParameterValue = number | string | boolean
/** A point of the space: a value for each parameter. */
export type Params = Readonly<Record<string, ParameterValue>>

/**
 * `float` and `int` are uniform between the inclusive bounds. `log` is log-uniform, and requires `min` above 0.
 * `points` is the number of values that a grid search samples from the range.
 */
export interface RangeDistribution {
  type: 'float' | 'log' | 'int'
  min: number
  max: number
  points?: number
}

/** A choice among a list of values. */
export interface ChoiceDistribution {
  type: 'choice'
  values: readonly ParameterValue[]
  /** Each value's JSON text. Set if the study file spells a number differently than JavaScript would, such as `1.0`. */
  written?: readonly string[]
}

/** The possible values of a parameter. */
export type Distribution = RangeDistribution | ChoiceDistribution
/** Distributions keyed by parameter name. */
export type Space = Readonly<Record<string, Distribution>>

/** All types of distributions, for messages. */
export const DISTRIBUTION_TYPES = ['float', 'log', 'int', 'choice'] as const

/** The number of bisection steps for a logarithmic range. A double has 52 fraction bits. */
const LOG_BITS = 52

/**
 * Validates a range. Returns the invalid bound and a description of its accepted values, or undefined if the range is
 * valid.
 */
export function rangeProblem({
  type,
  min,
  max
}: RangeDistribution): { bound: 'min' | 'max'; accepted: string } | undefined {
  if (type === 'int' && !Number.isSafeInteger(min)) return { bound: 'min', accepted: 'a whole number' }
  if (type === 'int' && !Number.isSafeInteger(max)) return { bound: 'max', accepted: 'a whole number' }
  if (type === 'log' && min <= 0) return { bound: 'min', accepted: 'a number above 0, as a logarithm needs' }
  if (max < min) return { bound: 'max', accepted: `a number above min (${min})` }
  if (!Number.isFinite(max - min)) return { bound: 'max', accepted: `a number closer to min (${min})` }
  return undefined
}

/** A random number in [0, 1) with 53 bits. */
function randomFraction(rng: Rng): number {
  return ((rng.uint32() >>> 5) * 67_108_864 + (rng.uint32() >>> 6)) / 9_007_199_254_740_992
}

/**
 * The value at a fraction (0 to 1) of a range. A logarithmic range is bisected repeatedly at its geometric mean,
 * because `Math.sqrt` gives the same result in every JavaScript engine, and `Math.pow` does not.
 */
export function valueAt({ type, min, max }: RangeDistribution, fraction: number): number {
  if (type === 'int') return Math.min(max, Math.floor(min + fraction * (max - min + 1)))
  if (type === 'float') return Math.min(max, min + fraction * (max - min))
  if (fraction >= 1) return max
  let low = min
  let high = max
  let rest = fraction
  for (let bit = 0; bit < LOG_BITS && rest > 0; bit++) {
    const middle = Math.sqrt(low) * Math.sqrt(high)
    rest *= 2
    if (rest >= 1) low = middle
    else high = middle
    if (rest >= 1) rest -= 1
  }
  return low
}

/** A random point. Each parameter has its own stream of random numbers. */
export function randomPoint(space: Space, rng: Rng): Params {
  const drawn = Object.entries(space).map(([name, distribution]) => [name, draw(distribution, rng.fork(name))] as const)
  return Object.fromEntries(drawn)
}

function draw(distribution: Distribution, rng: Rng): ParameterValue {
  if (distribution.type !== 'choice') return valueAt(distribution, randomFraction(rng))
  return distribution.values[rng.below(distribution.values.length)] ?? ''
}

/**
 * The grid value at index `index`. A grid uses all values of a choice, and `points` values of a range, including its
 * bounds. Values are computed on demand, because an `int` range without `points` covers all of its integers, which may
 * be too many to list.
 */
function gridValue(distribution: Distribution, index: number): ParameterValue {
  if (distribution.type === 'choice') return distribution.values[index] ?? ''
  const { type, min, max } = distribution
  const points = gridValueCount(distribution)
  if (points <= 1) return min
  if (type === 'int') return min + Math.round((index * (max - min)) / (points - 1))
  return valueAt(distribution, index / (points - 1))
}

/**
 * The parameters as JSON. Floats always have a decimal point, and choices keep the study file's spelling, because
 * Python distinguishes `1` from `1.0` and JavaScript would round a seed above 2^53.
 */
export function paramsJson(space: Space, params: Params): string {
  const members = Object.entries(params).map(
    ([name, value]) => `${JSON.stringify(name)}:${valueJson(space[name], value)}`
  )
  return `{${members.join(',')}}`
}

function valueJson(distribution: Distribution | undefined, value: ParameterValue): string {
  const json = JSON.stringify(value)
  if (distribution?.type === 'choice') return distribution.written?.[distribution.values.indexOf(value)] ?? json
  return distribution !== undefined && distribution.type !== 'int' && /^-?\d+$/.test(json) ? `${json}.0` : json
}

/** The number of points in a grid. Infinity if a range has no `points`. */
export function gridSize(space: Space): number {
  return Object.values(space).reduce((size, distribution) => size * gridValueCount(distribution), 1)
}

/** The name of the first parameter that would have infinitely many grid values. */
export function parameterWithoutPoints(space: Space): string | undefined {
  return Object.entries(space).find(([, distribution]) => !Number.isFinite(gridValueCount(distribution)))?.[0]
}

function gridValueCount(distribution: Distribution): number {
  if (distribution.type === 'choice') return distribution.values.length
  const distinctValues =
    distribution.type === 'int' ? distribution.max - distribution.min + 1 : Number.POSITIVE_INFINITY
  return Math.min(distinctValues, distribution.points ?? distinctValues)
}

/** The point of a grid at `index`, from 0. The last parameter changes fastest. Undefined after the last point. */
export function gridPoint(space: Space, index: number): Params | undefined {
  if (index >= gridSize(space)) return undefined
  let rest = index
  const chosen: Array<[string, ParameterValue]> = []
  for (const [name, distribution] of Object.entries(space).reverse()) {
    const count = gridValueCount(distribution)
    chosen.unshift([name, gridValue(distribution, rest % count)])
    rest = Math.floor(rest / count)
  }
  return Object.fromEntries(chosen)
}
