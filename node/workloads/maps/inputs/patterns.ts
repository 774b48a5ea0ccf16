/** Expands the glob patterns in a map's inputs. */
import { existsSync } from 'node:fs'
import { glob, realpath, stat } from 'node:fs/promises'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { CredentialFilter } from '../../../files/archive/credential-files.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

export const GLOB_CHARS = /[*?[{]/
/**
 * Matches braces that list specific files or directories, as in `{train,test}.csv` and `data/{a,b}/*`, but not
 * `*.{jpg,png}`.
 */
const NAMES_IN_BRACES = /^([^*?[{]*)\{([^*?[{}]*,[^*?[{}]*)\}([^*?[{/]*)(?:\/|$)/
export const SLASH_OUTSIDE_BRACES = /\/+(?![^{]*\})/

export interface PatternContext {
  /** The absolute path of the directory that the inputs are relative to. */
  from: string
  /**
   * Whether that directory is an earlier step's result. It has already been on a provider, so nothing in it is
   * excluded.
   */
  isResult?: boolean | undefined
  /**
   * The absolute paths that the map or pipeline writes to. They are excluded, or a re-run would treat results as
   * inputs.
   */
  results?: readonly string[] | undefined
  /**
   * Called with a warning for anything that a pattern skips: directories (which cannot be pieces), missing names, and
   * symlinks that `**` does not follow.
   */
  warn?: (warning: string) => void
}

/**
 * Returns the sorted matches. Credential files and results are excluded unless the pattern names them explicitly, and
 * `leftOut` explains each exclusion.
 */
export async function matchInputPattern(
  pattern: string,
  { from, isResult = false, results = [], warn }: PatternContext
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
  const firstWildcard = parts.findIndex((part) => GLOB_CHARS.test(part))
  const literalPrefix = resolve(from, parts.slice(0, firstWildcard).join('/'))
  const excludedDirs = [resolve(from, 'swarm-results'), ...results].filter(
    (excludedDir) => !isWithin(literalPrefix, excludedDir)
  )
  const skipped = new Set<string>()
  const names: string[] = []
  for (const name of all) {
    const path = resolve(from, name)
    const excludedDir = excludedDirs.find((one) => isWithin(path, one))
    if (excludedDir !== undefined) skipped.add(relative(from, excludedDir))
    else if (!(await filter.leavesOut(name, await realpath(path).catch(() => undefined)))) names.push(name)
  }
  const notes = [...skipped].map(
    (excludedDir) =>
      `${excludedDir} of the inputs '${pattern}': results are written there; to include it, name it explicitly in an input`
  )
  return { names, leftOut: [...filter.notes(), ...notes] }
}

interface Expansion {
  found: Set<string>
  /**
   * For each symlink, one file that `**` would match if it followed symlinks, and a pattern that does match that file.
   */
  behindLinks: Array<{ name: string; pattern: string }>
}

/**
 * In a shell, `*` follows a symlink to a directory. Node's `glob` does not, so the rest of the pattern is matched
 * inside each symlink.
 */
async function expand(pattern: string, from: string): Promise<Expansion> {
  const found = new Set(await Array.fromAsync(glob(pattern, { cwd: from })))
  const behindLinks: Expansion['behindLinks'] = []
  const parts = pattern.split(SLASH_OUTSIDE_BRACES)
  for (const [index, part] of parts.entries()) {
    const isRecursive = part === '**'
    const rest = parts.slice(isRecursive ? index : index + 1).join('/')
    if (!GLOB_CHARS.test(part) || rest === '') continue
    for await (const entry of glob(parts.slice(0, index + 1).join('/'), { cwd: from, withFileTypes: true })) {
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
