/** Reads how Poetry writes dependencies and their versions. */
import * as z from 'zod'
import { PackageSource } from './sources.ts'

/** What Poetry says of a package that is needed. A text is the version alone. */
const Constraint = z.preprocess(
  (given) => (typeof given === 'string' ? { version: given } : given),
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
/** By the names of the packages. Some have several, for different machines. */
export const PoetryTable = z
  .record(
    z.string(),
    z.preprocess((given) => [given].flat(), z.array(Constraint))
  )
  .default({})

/** Poetry's constraint as pip writes it: `^1.2` is `>=1.2,<2`. Undefined for any version, and for alternatives. */
export function rangeOf(constraint: string): string | undefined {
  const text = constraint.trim()
  if (text === '' || text === '*' || text.includes('||')) return undefined
  const parts = text.split(/\s*,\s*|\s+(?=[<>=!~^])/).map((part) => {
    const [, sign = '', version = ''] = /^(===|[<>=!~]=|[<>=~^])?\s*v?(\S+)$/.exec(part) ?? []
    if (sign === '^') return `>=${version},<${next(version, /^0*[1-9]/)}`
    if (sign === '~') return `>=${version},<${next(version, undefined)}`
    if (sign === '' || sign === '=') return `==${version}`
    return `${sign}${version}`
  })
  return parts.join(',')
}

/** The first version that `^` (up to the first number that is not 0) or `~` (up to the second one) no longer accepts. */
function next(version: string, significant: RegExp | undefined): string {
  const numbers = (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '0').split('.').map(Number)
  const first = numbers.findIndex((each) => significant?.test(String(each)))
  const at = significant === undefined ? Math.min(1, numbers.length - 1) : first < 0 ? numbers.length - 1 : first
  return [...numbers.slice(0, at), (numbers[at] ?? 0) + 1].join('.')
}
