/** Matches versions against requirement ranges, as defined by PEP 440. */
import { explain, gt, lt, satisfies as librarySatisfies, validRange } from '@renovatebot/pep440'

/** pip accepted `>=3.6.*` for years, and projects still have it. */
const OPEN_PREFIX = /^([<>]=?.*)\.\*$/

/**
 * Whether a version meets all clauses of a specifier such as `>=3.11,<3.13`. Pre-releases are accepted, as they are
 * once installed. An invalid clause excludes nothing, and an invalid version meets no clause.
 */
export function satisfies(version: string, specifier: string): boolean {
  return specifier.split(',').every((rawClause) => {
    const clause = rawClause.trim().replace(OPEN_PREFIX, '$1')
    return clause === '' || !validRange(clause) || meets(version, clause)
  })
}

/**
 * Works around the library, whose `<` and `>` exclude every version with the same release numbers as the bound, so that
 * `2.0` would not be `>2.0rc1`.
 */
function meets(version: string, clause: string): boolean {
  const parsed = explain(version)
  if (parsed === null) return false
  const bound = /^[<>][^=]/.test(clause) ? explain(clause.slice(1).trim()) : null
  if (bound === null || bound.public === bound.base_version)
    return librarySatisfies(version, clause, { prereleases: true })
  return (clause.startsWith('<') ? lt : gt)(parsed.public, bound.public)
}

/**
 * Whether a requirement line excludes a version. A line with a marker never does, since it may be for another machine.
 */
export function rulesOut(line: string, version: string): boolean {
  return !line.includes(';') && !satisfies(version, rangeIn(line))
}

/** `>=2,<3` for `torch[x] >=2,<3 ; marker`. */
export function rangeIn(line: string): string {
  return line.replace(/(;|\s--).*$/, '').replaceAll(/^[\w.-]+\s*(\[[^\]]*\])?|[\s()]/g, '')
}
