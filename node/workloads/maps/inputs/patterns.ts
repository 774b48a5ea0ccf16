/** Finds what a pattern among the inputs of a map matches. */
import { existsSync } from 'node:fs'
import { glob, realpath, stat } from 'node:fs/promises'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { CredentialFilter } from '../../../files/archive/credential-files.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

export const PATTERN = /[*?[{]/
/** `{train,test}.csv` and `data/{a,b}/*` name files or folders, unlike `*.{jpg,png}`. */
const NAMES_IN_BRACES = /^([^*?[{]*)\{([^*?[{}]*,[^*?[{}]*)\}([^*?[{/]*)(?:\/|$)/
export const SLASH_OUTSIDE_BRACES = /\/+(?![^{]*\})/

export interface PatternPlace {
  /** Absolute path of the folder in which the words were typed. */
  from: string
  /** Whether that is the result of an earlier step. It has been at a provider, so nothing of it is left out. */
  isResult?: boolean | undefined
  /** Absolute paths to which the map or pipeline writes. Otherwise a re-run would take results for inputs. */
  results?: readonly string[] | undefined
  /** Called for what a pattern passes over: folders, which are no pieces, missing names, and links that `**` does not follow. */
  warn?: (warning: string) => void
}

/** Sorted, without credential files and results unless the pattern names them. `leftOut` has a sentence for each of those. */
export async function matches(
  pattern: string,
  { from, isResult = false, results = [], warn }: PatternPlace
): Promise<{ names: string[]; leftOut: string[] }> {
  const { found, behindLinks } = await expand(pattern, from)
  const all = [...found].sort()
  const missed = behindLinks.find(({ name }) => !found.has(name))
  if (missed !== undefined)
    warn?.(
      `'${pattern}' skips files such as ${missed.name}, because ** does not follow links: to include them, add '${missed.pattern}'`
    )
  const [, start = '', list = '', end = ''] = NAMES_IN_BRACES.exec(pattern) ?? []
  for (const name of list === '' ? [] : list.split(',').map((one) => `${start}${one}${end}`))
    if (!existsSync(resolve(from, name))) warn?.(`'${pattern}' names ${name}, which does not exist: check its name`)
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

interface Expansion {
  found: Set<string>
  /** For each link, one name that `**` would match if it followed links, and a pattern that does match it. */
  behindLinks: Array<{ name: string; pattern: string }>
}

/** In a shell, `*` enters a link to a directory. Node's `glob` does not, so the rest of the pattern is matched in each link. */
async function expand(pattern: string, from: string): Promise<Expansion> {
  const found = new Set(await Array.fromAsync(glob(pattern, { cwd: from })))
  const behindLinks: Expansion['behindLinks'] = []
  const parts = pattern.split(SLASH_OUTSIDE_BRACES)
  for (const [at, part] of parts.entries()) {
    const isRecursive = part === '**'
    const rest = parts.slice(isRecursive ? at : at + 1).join('/')
    if (!PATTERN.test(part) || rest === '') continue
    for await (const entry of glob(parts.slice(0, at + 1).join('/'), { cwd: from, withFileTypes: true })) {
      if (!entry.isSymbolicLink()) continue
      const path = resolve(from, entry.parentPath, entry.name)
      if ((await stat(path).catch(() => undefined))?.isDirectory() !== true) continue
      const link = isAbsolute(pattern) ? path : relative(from, path)
      if (isRecursive) {
        for await (const name of glob(rest, { cwd: path })) {
          behindLinks.push({ name: join(link, name), pattern: join(link, rest) })
          break
        }
        continue
      }
      const inner = await expand(rest, path)
      for (const name of inner.found) found.add(join(link, name))
      for (const one of inner.behindLinks)
        behindLinks.push({ name: join(link, one.name), pattern: join(link, one.pattern) })
    }
  }
  return { found, behindLinks }
}
