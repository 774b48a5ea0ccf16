/** Parses Poetry's syntax for dependencies and version constraints. */
import * as z from 'zod'
import { PackageSource } from './sources.ts'

/** A Poetry dependency specification. A plain string is shorthand for the version. */
const Constraint = z.preprocess(
  (input) => (typeof input === 'string' ? { version: input } : input),
  PackageSource.extend({
    version: z.string().default('*'),
    python: z.string().optional(),
    platform: z.string().optional(),
    markers: z.string().optional(),
    extras: z.array(z.string()).default([]),
    optional: z.boolean().default(false)
  })
)
export type PoetryConstraint = z.infer<typeof Constraint>
/** Constraints keyed by package name. A package can have several, for different platforms. */
export const PoetryTable = z
  .record(
    z.string(),
    z.preprocess((input) => [input].flat(), z.array(Constraint))
  )
  .default({})

/**
 * Converts a Poetry constraint to pip syntax: `^1.2` becomes `>=1.2,<2`. Returns undefined for a wildcard, and for
 * alternatives (`||`).
 */
export function rangeOf(constraint: string): string | undefined {
  const text = constraint.trim()
  if (text === '' || text === '*' || text.includes('||')) return undefined
  const parts = text.split(/\s*,\s*|\s+(?=[<>=!~^])/).map((part) => {
    const [, operator = '', version = ''] = /^(===|[<>=!~]=|[<>=~^])?\s*v?(\S+)$/.exec(part) ?? []
    if (operator === '^') return `>=${version},<${upperBound(version, /^0*[1-9]/)}`
    if (operator === '~') return `>=${version},<${upperBound(version, undefined)}`
    if (operator === '' || operator === '=') return `==${version}`
    return `${operator}${version}`
  })
  return parts.join(',')
}

/**
 * Returns the exclusive upper bound of a range. `^` increments the first nonzero component, and `~` the minor version.
 * @param significant matches a nonzero component for `^`; undefined for `~`
 */
function upperBound(version: string, significant: RegExp | undefined): string {
  const numbers = (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '0').split('.').map(Number)
  const first = numbers.findIndex((each) => significant?.test(String(each)))
  const bumpIndex = significant === undefined ? Math.min(1, numbers.length - 1) : first < 0 ? numbers.length - 1 : first
  return [...numbers.slice(0, bumpIndex), (numbers[bumpIndex] ?? 0) + 1].join('.')
}
