/** Finds what a pattern among the inputs of a map matches. */
import { glob, realpath } from 'node:fs/promises'
import { relative, resolve } from 'node:path'
import { CredentialFilter } from '../../../files/archive/credential-files.ts'

export const PATTERN = /[*?[{]/

export interface PatternPlace {
  /** Absolute path of the folder in which the words were typed. */
  from: string
  /** Whether that is the result of an earlier step. It has been at a provider, so nothing of it is left out. */
  isResult?: boolean | undefined
  /** Absolute paths to which the map or pipeline writes. Otherwise a re-run would take results for inputs. */
  results?: readonly string[] | undefined
}

/** Sorted, without credential files and results unless the pattern names them. `leftOut` has a sentence for each of those. */
export async function matches(
  pattern: string,
  { from, isResult = false, results = [] }: PatternPlace
): Promise<{ names: string[]; leftOut: string[] }> {
  const all = (await Array.fromAsync(glob(pattern, { cwd: from }))).sort()
  if (isResult) return { names: all, leftOut: [] }
  const filter = await CredentialFilter.ofPattern(from, pattern)
  const parts = pattern.split('/')
  const firstWildcard = parts.findIndex((part) => PATTERN.test(part))
  const named = resolve(from, parts.slice(0, firstWildcard).join('/'))
  const unnamed = [resolve(from, 'swarm-results'), ...results].filter((place) => !isWithin(named, place))
  const skipped = new Set<string>()
  const names: string[] = []
  for (const name of all) {
    const path = resolve(from, name)
    const place = unnamed.find((one) => isWithin(path, one))
    if (place !== undefined) skipped.add(relative(from, place))
    else if (!(await filter.leavesOut(name, await realpath(path).catch(() => undefined)))) names.push(name)
  }
  const notes = [...skipped].map(
    (place) =>
      `${place} of the inputs '${pattern}': results are written there; to include it, name it explicitly in an input`
  )
  return { names, leftOut: [...filter.notes(), ...notes] }
}

function isWithin(path: string, place: string): boolean {
  return `${path}/`.startsWith(`${place}/`)
}
