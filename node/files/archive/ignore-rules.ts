/**
 * Applies git's ignore rules and `.swarmignore`. `git check-ignore` is not enough: it does not work inside a folder
 * that only `.swarmignore` includes, outside a repository, or in the dashboard, which runs this module in the browser.
 */
import ignore, { type Ignore } from 'ignore'
import { IncludedCredentials } from './credentials.ts'
import { pastedPatterns } from '../../core/text/pasted.ts'

/** Later files take precedence, so `.swarmignore` can re-include (`!data/`) a path that `.gitignore` excludes. */
export const IGNORE_FILES = ['.gitignore', '.swarmignore']

/** The marker file of a Python virtual environment. */
export const VENV_MARKER_FILE = 'pyvenv.cfg'

/** Never packed, whatever the ignore files say: git's own folder is large and may contain credentials. */
const NEVER_PACKED = ['.git']

/** The line that makes git ignore a path. */
export interface GitRule {
  file: string
  pattern: string
  /** True unless the rule comes from a `.gitignore` inside the upload. */
  isOuter: boolean
}

/** A git ignore file. */
export interface GitFile extends Omit<GitRule, 'pattern'> {
  text: string
  /** The path from the base directory of the patterns to the current folder: '' or `a/b/`. */
  prefix: string
}

/** The rules that apply to a folder in addition to the upload's own ignore files. */
export interface OuterRules {
  /** The first file with a matching pattern wins. */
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

  /**
   * Tests only the path itself. By default the library also tests its parents, which another ignore file may have
   * re-included.
   */
  test(path: string): ReturnType<Ignore['test']> {
    const depth = path.slice(0, -1).split('/').length - 1
    this.#byDepth[depth] ??= ignore()
      .add(this.#patterns)
      .add(Array.from({ length: depth }, (_, at) => `!/${'*/'.repeat(at + 1)}`))
    return this.#byDepth[depth].test(path)
  }
}

/** The rules of the parent folder, and the name of the current folder within it. */
export interface ParentRules {
  rules: IgnoreRules
  name: string
}

type Layer = { patterns: GitPatterns; prefix: string }

/** The patterns that apply in one folder: its own, and those of the folders above it. */
export class IgnoreRules {
  /** Warnings about git rules that are not applied in this folder and below. */
  readonly warnings: readonly string[]
  /** Relative to the root of the upload: '' or `a/b/`. */
  readonly #path: string
  readonly #ignoresCase: boolean
  readonly #gitLayers: Layer[]
  readonly #swarmPatterns: Ignore | undefined
  readonly #namedCredentials: IncludedCredentials
  readonly #parent: ParentRules | undefined

  private constructor(
    [gitignoreText = '', swarmignoreText = '']: readonly string[],
    parent?: ParentRules,
    outer?: OuterRules
  ) {
    this.warnings = outer?.warnings ?? []
    this.#path = parent === undefined ? '' : `${parent.rules.#path}${parent.name}/`
    this.#ignoresCase = outer?.ignoresCase ?? (parent === undefined || parent.rules.#ignoresCase)
    const localFile = { file: `${this.#path}.gitignore`, text: gitignoreText, prefix: '', isOuter: false }
    this.#gitLayers = [localFile, ...(outer?.files ?? [])]
      .filter(({ text }) => text.trim() !== '')
      .map((file) => ({ patterns: new GitPatterns(file, this.#ignoresCase), prefix: file.prefix }))
      .concat(parent === undefined ? [] : parent.rules.#layersIn(`${parent.name}/`))
    this.#swarmPatterns = swarmignoreText.trim() === '' ? undefined : ignore().add(pastedPatterns(swarmignoreText))
    // Many `.gitignore` files have `!requirements.txt` after `*.txt`. Such a line is not consent to upload a password.
    const filteredGitignore = gitignoreText.replaceAll(/^!.*\.(txt|in|gitmodules)\s*$/gm, '')
    this.#namedCredentials = new IncludedCredentials(pastedPatterns(`${filteredGitignore}\n${swarmignoreText}`))
    this.#parent = parent
  }

  /** Builds a folder's rules from the contents of its ignore files, in the order of `IGNORE_FILES`. */
  static of(texts: readonly string[], parent?: ParentRules, outer?: OuterRules): IgnoreRules {
    return new IgnoreRules(texts, parent, outer)
  }

  /**
   * Whether an entry of this folder is excluded. As in git, an excluded folder is not traversed.
   * @param isIgnoredByGit overrides the result of git's patterns
   */
  ignores(name: string, isFolder: boolean, isIgnoredByGit?: boolean): boolean {
    if (NEVER_PACKED.includes(name)) return true
    return (
      this.#verdictForSwarm(isFolder ? `${name}/` : name)?.ignored ??
      isIgnoredByGit ??
      this.gitRule(name, isFolder) !== undefined
    )
  }

  /** The git rule that matches an entry of this folder. Git ignores the entry unless it is tracked. */
  gitRule(name: string, isFolder: boolean): GitRule | undefined {
    return this.#verdictForGit(isFolder ? `${name}/` : name) || undefined
  }

  /**
   * Whether a `.swarmignore` excludes this path, which shows that the user meant to exclude it from jobs and not only
   * from git.
   */
  isIgnoredForSwarm(path: string): boolean {
    if (this.#swarmPatterns?.ignores(path) === true) return true
    return this.#parent?.rules.isIgnoredForSwarm(`${this.#parent.name}/${path}`) === true
  }

  /** Whether an ignore file explicitly includes a credential file (`!.env`), so that it is packed. */
  namesCredential(path: string): boolean {
    return (
      this.#namedCredentials.has(path) || this.#parent?.rules.namesCredential(`${this.#parent.name}/${path}`) === true
    )
  }

  /** Whether an ignore file explicitly excludes or includes this entry. */
  mentions(name: string, isFolder: boolean): boolean {
    const path = isFolder ? `${name}/` : name
    return (this.#verdictForSwarm(path) ?? this.#verdictForGit(path)) !== undefined
  }

  /**
   * The `.swarmignore` verdict, which takes precedence over git's rules. The returned `path` is relative to the
   * `.swarmignore` that matched.
   */
  #verdictForSwarm(path: string): { ignored: boolean; path: string } | undefined {
    const { ignored, unignored } = this.#swarmPatterns?.test(path) ?? { ignored: false, unignored: false }
    if (ignored || unignored) return { ignored, path }
    return this.#parent === undefined ? undefined : this.#parent.rules.#verdictForSwarm(`${this.#parent.name}/${path}`)
  }

  /** Returns the matching rule, false if a `!` line re-includes the path, or undefined if nothing matches. */
  #verdictForGit(path: string): GitRule | false | undefined {
    for (const { patterns, prefix } of this.#gitLayers) {
      const { ignored, unignored, rule } = patterns.test(prefix + path)
      if (ignored) return { file: patterns.source.file, isOuter: patterns.source.isOuter, pattern: rule?.pattern ?? '' }
      if (unignored) return false
    }
    return undefined
  }

  /**
   * The git patterns that a subfolder inherits. If a `.swarmignore` re-includes a folder that a deeper `.gitignore`
   * (e.g. one written by DVC) excludes, that `.gitignore` is dropped, so the folder's files are included too.
   */
  #layersIn(folder: string): Layer[] {
    const verdict = this.#verdictForSwarm(folder)
    const isOverruled = ({ patterns, prefix }: Layer): boolean =>
      verdict?.ignored === false &&
      !patterns.source.isOuter &&
      prefix.length < verdict.path.length &&
      patterns.test(prefix).ignored
    return this.#gitLayers
      .map(({ patterns, prefix }) => ({ patterns, prefix: prefix + folder }))
      .filter((layer) => !isOverruled(layer))
  }
}
