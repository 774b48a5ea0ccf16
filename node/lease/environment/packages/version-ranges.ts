/** Compares versions with the ranges that requirements name, as PEP 440 defines it. */
import { explain, gt, lt, satisfies as librarySatisfies, validRange } from '@renovatebot/pep440'

/** pip accepted `>=3.6.*` for years, and projects still have it. */
const OPEN_PREFIX = /^([<>]=?.*)\.\*$/

/**
 * Whether a version meets all clauses of a specifier such as `>=3.11,<3.13`. A pre-release counts like any other version,
 * as it does once it is installed. A clause that is not valid excludes nothing, and a version that is not valid meets none.
 */
export function satisfies(version: string, specifier: string): boolean {
  return specifier.split(',').every((written) => {
    const clause = written.trim().replace(OPEN_PREFIX, '$1')
    return clause === '' || !validRange(clause) || meets(version, clause)
  })
}

/** The library takes `<` and `>` to exclude all versions with the numbers of their bound, so `2.0` would not be `>2.0rc1`. */
function meets(version: string, clause: string): boolean {
  const have = explain(version)
  if (have === null) return false
  const bound = /^[<>][^=]/.test(clause) ? explain(clause.slice(1).trim()) : null
  if (bound === null || bound.public === bound.base_version)
    return librarySatisfies(version, clause, { prereleases: true })
  return (clause.startsWith('<') ? lt : gt)(have.public, bound.public)
}

/** Whether a requirement line rules a version out. One with a marker does not, since it may be for another machine. */
export function rulesOut(line: string, version: string): boolean {
  return !line.includes(';') && !satisfies(version, rangeIn(line))
}

/** `>=2,<3` for `torch[x] >=2,<3 ; marker`. */
export function rangeIn(line: string): string {
  return line.replace(/(;|\s--).*$/, '').replaceAll(/^[\w.-]+\s*(\[[^\]]*\])?|[\s()]/g, '')
}
