/**
 * Applies git's ignore rules and `.swarmignore`. `git check-ignore` cannot do it: it has no answers inside a folder that only
 * `.swarmignore` includes, outside a repository, or in the dashboard, which uses this in the browser.
 */
import ignore, { type Ignore } from 'ignore'
import { NamedCredentials } from './credentials.ts'
import { pastedPatterns } from '../../core/text/pasted.ts'

/** Files with patterns. Later ones decide, so `.swarmignore` can include (`!data/`) what `.gitignore` leaves out. */
export const IGNORE_FILES = ['.gitignore', '.swarmignore']

/** Python puts it into each virtual environment. */
export const ENVIRONMENT_FILE = 'pyvenv.cfg'

/** Never packed, whatever the ignore files say: git's own folder is large and may contain credentials. */
const NEVER_PACKED = ['.git']

/** The line that makes git ignore a path. */
export interface GitRule {
  file: string
  pattern: string
  /** Whether the file is another one than a `.gitignore` in the upload. */
  isOuter: boolean
}

/** One of git's files with patterns. */
export interface GitFile extends Omit<GitRule, 'pattern'> {
  text: string
  /** The path from where its patterns start to the folder in question: '' or `a/b/`. */
  prefix: string
}

/** What applies in a folder besides the ignore files of the upload. */
export interface OuterRules {
  /** The first with a matching pattern decides. */
  files: GitFile[]
  ignoresCase: boolean
  warnings: string[]
}

/** The patterns of a `GitFile`. */
class GitPatterns {
  readonly source: GitFile
  readonly #patterns: Ignore
  readonly #byDepth: Ignore[] = []

  constructor(source: GitFile, ignoreCase: boolean) {
    this.source = source
    this.#patterns = ignore({ ignoreCase }).add(pastedPatterns(source.text))
  }

  /** Looks at the path alone. The library would also judge its parents, which another file may have included. */
  test(path: string): ReturnType<Ignore['test']> {
    const depth = path.slice(0, -1).split('/').length - 1
    this.#byDepth[depth] ??= ignore()
      .add(this.#patterns)
      .add(Array.from({ length: depth }, (_, at) => `!/${'*/'.repeat(at + 1)}`))
    return this.#byDepth[depth].test(path)
  }
}

/** The rules of a folder's parent, and the folder's name there. */
export interface Above {
  rules: IgnoreRules
  name: string
}

type Layer = { patterns: GitPatterns; prefix: string }

/** The patterns that apply in one folder: its own, and those of the folders above it. */
export class IgnoreRules {
  /** Sentences on rules of git that do not apply from this folder on. */
  readonly warnings: readonly string[]
  /** From the top of the upload: '' or `a/b/`. */
  readonly #path: string
  readonly #ignoresCase: boolean
  readonly #forGit: Layer[]
  readonly #forSwarm: Ignore | undefined
  readonly #named: NamedCredentials
  readonly #above: Above | undefined

  private constructor([forGit = '', forSwarm = '']: readonly string[], above?: Above, outer?: OuterRules) {
    this.warnings = outer?.warnings ?? []
    this.#path = above === undefined ? '' : `${above.rules.#path}${above.name}/`
    this.#ignoresCase = outer?.ignoresCase ?? (above === undefined || above.rules.#ignoresCase)
    const own = { file: `${this.#path}.gitignore`, text: forGit, prefix: '', isOuter: false }
    this.#forGit = [own, ...(outer?.files ?? [])]
      .filter(({ text }) => text.trim() !== '')
      .map((file) => ({ patterns: new GitPatterns(file, this.#ignoresCase), prefix: file.prefix }))
      .concat(above === undefined ? [] : above.rules.#layersIn(`${above.name}/`))
    this.#forSwarm = forSwarm.trim() === '' ? undefined : ignore().add(pastedPatterns(forSwarm))
    // `!requirements.txt` follows `*.txt` in many a `.gitignore`, and is no consent to upload a password.
    const naming = forGit.replaceAll(/^!.*\.(txt|in|gitmodules)\s*$/gm, '')
    this.#named = new NamedCredentials(pastedPatterns(`${naming}\n${forSwarm}`))
    this.#above = above
  }

  /** The rules of a folder, by the texts of its ignore files. */
  static of(texts: readonly string[], above?: Above, outer?: OuterRules): IgnoreRules {
    return new IgnoreRules(texts, above, outer)
  }

  /**
   * Whether an entry of this folder is left out. A folder that is left out is not searched, as in git.
   * @param byGit whether git ignores it, where its patterns do not decide that
   */
  ignores(name: string, isFolder: boolean, byGit?: boolean): boolean {
    if (NEVER_PACKED.includes(name)) return true
    return (
      this.#verdictForSwarm(isFolder ? `${name}/` : name)?.ignored ??
      byGit ??
      this.gitRule(name, isFolder) !== undefined
    )
  }

  /** The rule by which git ignores an entry of this folder, unless it is tracked. */
  gitRule(name: string, isFolder: boolean): GitRule | undefined {
    return this.#verdictForGit(isFolder ? `${name}/` : name) || undefined
  }

  /** Whether a `.swarmignore` leaves this path out, so that it was meant for jobs and not only for git. */
  isIgnoredForSwarm(path: string): boolean {
    if (this.#forSwarm?.ignores(path) === true) return true
    return this.#above?.rules.isIgnoredForSwarm(`${this.#above.name}/${path}`) === true
  }

  /** Whether an ignore file names a credential file (`!.env`), so that it is packed. */
  namesCredential(path: string): boolean {
    return this.#named.has(path) || this.#above?.rules.namesCredential(`${this.#above.name}/${path}`) === true
  }

  /** Whether an ignore file leaves out this entry, or includes it on purpose. */
  mentions(name: string, isFolder: boolean): boolean {
    const path = isFolder ? `${name}/` : name
    return (this.#verdictForSwarm(path) ?? this.#verdictForGit(path)) !== undefined
  }

  /** A `.swarmignore` decides before any rule of git. `path` starts at the one that did. */
  #verdictForSwarm(path: string): { ignored: boolean; path: string } | undefined {
    const { ignored, unignored } = this.#forSwarm?.test(path) ?? { ignored: false, unignored: false }
    if (ignored || unignored) return { ignored, path }
    return this.#above === undefined ? undefined : this.#above.rules.#verdictForSwarm(`${this.#above.name}/${path}`)
  }

  /** False if a `!` line includes the path. */
  #verdictForGit(path: string): GitRule | false | undefined {
    for (const { patterns, prefix } of this.#forGit) {
      const { ignored, unignored, rule } = patterns.test(prefix + path)
      if (ignored) return { file: patterns.source.file, isOuter: patterns.source.isOuter, pattern: rule?.pattern ?? '' }
      if (unignored) return false
    }
    return undefined
  }

  /** A `.swarmignore` that includes a folder against a deeper `.gitignore`, such as DVC writes, includes its files too. */
  #layersIn(folder: string): Layer[] {
    const verdict = this.#verdictForSwarm(folder)
    const isOverruled = ({ patterns, prefix }: Layer): boolean =>
      verdict?.ignored === false &&
      !patterns.source.isOuter &&
      prefix.length < verdict.path.length &&
      patterns.test(prefix).ignored
    return this.#forGit
      .map(({ patterns, prefix }) => ({ patterns, prefix: prefix + folder }))
      .filter((layer) => !isOverruled(layer))
  }
}
