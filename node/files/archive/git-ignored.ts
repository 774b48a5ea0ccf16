/**
 * Reports what only git's rules keep out of an upload. That is often data or weights, and a program that looks for them with
 * `glob` or `exists` succeeds without them.
 */
import { readdir, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { peekText } from '../../core/disk/text-file.ts'
import { someNames } from '../../core/text/some-names.ts'
import { pathIn, shownName } from './byte-names.ts'
import { isCredentialFile } from './credential-files.ts'
import { ENVIRONMENT_FILE, type GitRule, type IgnoreRules } from './ignore-rules.ts'
import { ruleText } from './ignore-files.ts'

/** Hidden files, and what tools make for themselves. */
const OF_TOOLS = /^\.|^(__pycache__|node_modules|swarm-results)$|\.(pyc|egg-info)$/
const MAX_NAMES = 10

/** The `.gitignore` of a result directory. The comment tells it from the bare `*` with which users mark their data. */
export const RESULT_MARK = '# Results of Swarm jobs\n*\n'

export class GitIgnored {
  /** Ignored credential files, which have advice of their own. */
  readonly credentials: string[] = []
  readonly #paths: Array<{ path: string; rule: GitRule }> = []
  readonly #top: string
  readonly #apart: ReadonlySet<string>
  /** The folders above the paths in `#apart`. */
  readonly #above: ReadonlySet<string>

  /** @param apart absolute paths that travel by themselves, such as a map's inputs */
  constructor(top: string, apart: ReadonlySet<string>) {
    const above = new Set<string>()
    for (const path of apart) for (let at = dirname(path); !above.has(at); at = dirname(at)) above.add(at)
    this.#top = top
    this.#apart = apart
    this.#above = above
  }

  /** Takes an ignored entry. @param rules those of the folder that it lies in */
  async add(path: string, isFolder: boolean, rules: IgnoreRules, rule: GitRule): Promise<void> {
    const slash = isFolder ? '/' : ''
    const whole = join(this.#top, path)
    if (rules.isIgnoredForSwarm(basename(path) + slash)) return
    const isPartly = this.#above.has(whole)
    if (isPartly && !(await this.#holdsMore(whole))) return
    if (!isFolder && (await isCredentialFile(whole))) this.credentials.push(path)
    else if (!(await this.isOfTool(path, isFolder)))
      this.#paths.push({ path: `${isPartly ? 'the rest of ' : ''}${path}${slash}`, rule })
  }

  /** Whether nobody misses an entry: it is hidden, a cache, a virtual environment or a result directory. */
  async isOfTool(path: string, isFolder: boolean): Promise<boolean> {
    if (OF_TOOLS.test(basename(path))) return true
    if (!isFolder) return false
    return peekText(join(this.#top, path, '.gitignore')) === RESULT_MARK || (await this.#isEnvironment(path))
  }

  /** One sentence, or none. The paths nearest to the top come first. */
  notes(): string[] {
    const depth = (path: string): number => path.slice(0, -1).split('/').length
    const sorted = this.#paths.toSorted((a, b) => depth(a.path) - depth(b.path))
    const names = sorted.map(({ path }) => shownName(path))
    if (names.length === 0) return []
    const rules = [...Map.groupBy(sorted, ({ rule }) => rule.file)].map(([file, group]) =>
      ruleText({ file, pattern: someNames([...new Set(group.map(({ rule }) => rule.pattern))], MAX_NAMES) })
    )
    return [
      `${someNames(names, MAX_NAMES)}: listed in ${someNames(rules, MAX_NAMES)}; if the program needs one, add !NAME to .swarmignore, or use --data`
    ]
  }

  /** Whether a folder holds more than what travels by itself, such as the labels beside a map's images. */
  async #holdsMore(folder: string): Promise<boolean> {
    for (const name of await readdir(folder).catch((): string[] => [])) {
      const path = join(folder, name)
      if (this.#apart.has(path) || OF_TOOLS.test(name)) continue
      if (!this.#above.has(path) || (await this.#holdsMore(path))) return true
    }
    return false
  }

  async #isEnvironment(path: string): Promise<boolean> {
    return (await stat(pathIn(this.#top, `${path}/${ENVIRONMENT_FILE}`)).catch(() => undefined)) !== undefined
  }
}
