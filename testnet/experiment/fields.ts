/**
 * Field types for the scenario schema. Each error message describes the accepted values, and completes the sentence "…
 * is not accepted; use …".
 */
import * as z from 'zod'
import { DISTRIBUTIONS } from '../sim/churn/model.ts'
import * as units from './units.ts'

/** A duration with a unit, between `min` and `max`, or one of `keywords`. */
export function time(min = '1ms', max = '1000d', keywords: readonly string[] = []): z.ZodString {
  const keywordHint = keywords.length === 0 ? '' : `, or ${keywords.join(' or ')}`
  const accepted = `a time from ${min} to ${max}, like 500ms, 90s, 10m, 2h or 1d${keywordHint}`
  const low = units.timeMs(min)
  const high = units.timeMs(max)
  const pattern = new RegExp(`${units.TIME_PATTERN.source}${keywords.map((word) => `|^${word}$`).join('')}`)
  return z
    .string({ error: accepted })
    .regex(pattern, { error: accepted })
    .refine((text) => keywords.includes(text) || (units.timeMs(text) >= low && units.timeMs(text) <= high), {
      error: accepted
    })
}

/** A size with a unit, up to 1 GB. */
export function size(): z.ZodString {
  const accepted = 'a size from 1 B to 1 GB, like 512B, 1 kB or 1MiB'
  return z
    .string({ error: accepted })
    .regex(units.SIZE_PATTERN, { error: accepted })
    .refine((text) => units.sizeBytes(text) >= 1 && units.sizeBytes(text) <= 1e9, { error: accepted })
}

/** A rate with a unit, or `unlimited`. */
export function rate(): z.ZodString {
  const accepted = 'a rate above 0, like 512kbit, 50Mbit or 1Gbit, or unlimited'
  return z
    .string({ error: accepted })
    .regex(units.RATE_PATTERN, { error: accepted })
    .refine((text) => units.bytesPerMs(text) > 0, { error: accepted })
}

/** A fraction from 0 to 1, or a percentage. */
export function fraction() {
  const accepted = 'a fraction from 0 to 1, or a percentage, like 0.15 or 15%'
  const percent = z.string().regex(units.PERCENT_PATTERN, { error: accepted })
  return z.union([z.number(), percent], { error: accepted }).refine(
    (input) => {
      const value = units.parseFraction(input)
      return value >= 0 && value <= 1
    },
    { error: accepted }
  )
}

/** An integer in a range. */
export function integer(min: number, max: number): z.ZodNumber {
  const accepted = `a whole number from ${min} to ${max}`
  return z
    .number({ error: accepted })
    .int({ error: accepted })
    .min(min, { error: accepted })
    .max(max, { error: accepted })
}

/** A number in a range. */
export function number(min: number, max: number): z.ZodNumber {
  const accepted = `a number from ${min} to ${max}`
  return z.number({ error: accepted }).min(min, { error: accepted }).max(max, { error: accepted })
}

/** A string enum. */
export function oneOf<const T extends string>(choices: readonly [T, ...T[]]) {
  return z.enum(choices, { error: choices.join(', ').replace(/, ([^,]+)$/, ' or $1') })
}

/** Free text. */
export function text(accepted: string): z.ZodString {
  return z.string({ error: accepted }).min(1, { error: accepted })
}

/** A path, relative to the scenario's folder. */
export function path(): z.ZodString {
  return text("a path, relative to this file's directory")
}

/** An object that allows only these fields. */
export function map<T extends z.core.$ZodLooseShape>(fields: T) {
  return z.strictObject(fields, { error: `a map of ${Object.keys(fields).join(', ')}` })
}

/** How many parameters each distribution takes. */
const PARAMETER_COUNTS: Readonly<Record<string, number>> = {
  exponential: 1,
  weibull: 2,
  lognormal: 2,
  pareto: 2,
  hyperexponential: 3
}
/** Indices of the parameters that are times; the others are plain numbers. */
const TIME_PARAMETERS: Readonly<Record<string, readonly number[]>> = {
  exponential: [0],
  weibull: [1],
  lognormal: [0],
  pareto: [1],
  hyperexponential: [1, 2]
}
/**
 * The maximum mean of a distribution. A heavy tail can make the mean so large that no node would ever join or leave.
 */
const MAX_MEAN = '100000d'
const DISTRIBUTION_HINT = `a distribution with a mean of at most ${MAX_MEAN}: exponential(MEAN), weibull(SHAPE, SCALE), lognormal(MEDIAN, SIGMA), pareto(ALPHA, LEAST) or hyperexponential(CHANCE, MEAN, MEAN), times with units, like weibull(0.608, 3.66h)`

/** A distribution of durations, such as `weibull(0.608, 3.66h)`. */
export function distribution(): z.ZodString {
  return z
    .string({ error: DISTRIBUTION_HINT })
    .regex(/^[a-z]+\([^()]+\)$/, { error: DISTRIBUTION_HINT })
    .refine((input) => readDistribution(input) !== undefined, { error: DISTRIBUTION_HINT })
}

/** Parses a distribution, with durations in ms. Returns undefined if the text is invalid. */
export function readDistribution(input: string) {
  const [, name = '', argsText = ''] = /^([a-z]+)\(([^()]+)\)$/.exec(input) ?? []
  const timeIndices = TIME_PARAMETERS[name]
  const args = argsText.split(',').map((word) => word.trim())
  if (timeIndices === undefined || args.length !== PARAMETER_COUNTS[name]) return undefined
  const values = args.map((word, index) => (timeIndices.includes(index) ? units.timeMs(word) : Number(word)))
  try {
    const make = DISTRIBUTIONS[name as keyof typeof DISTRIBUTIONS] as (
      ...values: number[]
    ) => ReturnType<typeof DISTRIBUTIONS.weibull>
    const parsed = make(...values)
    return parsed.mean <= units.timeMs(MAX_MEAN) ? parsed : undefined
  } catch {
    return undefined
  }
}
