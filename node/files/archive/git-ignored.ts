/**
 * Reports the files that are excluded from an upload only because git ignores them. These are often data or weights,
 * and a program that looks for them with `glob` or `exists` silently runs without them.
 */
import { readdir, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { peekText } from '../../core/disk/text-file.ts'
import { someNames } from '../../core/text/some-names.ts'
import { pathIn, shownName } from './byte-names.ts'
import { isCredentialFile } from './credential-files.ts'
import { VENV_MARKER_FILE, type GitRule, type IgnoreRules } from './ignore-rules.ts'
import { ruleText } from './ignore-files.ts'

/** Hidden files, and caches or artifacts that tools generate. */
const TOOL_ARTIFACTS = /^\.|^(__pycache__|node_modules|swarm-results)$|\.(pyc|egg-info)$/
const MAX_NAMES = 10

/**
 * The `.gitignore` of a result directory. The comment distinguishes it from the bare `*` that users put in their data
 * directories.
 */
export const RESULT_MARK = '# Results of Swarm jobs\n*\n'

export class GitIgnored {
  /** Ignored credential files, which get a separate message. */
  readonly credentials: string[] = []
  readonly #paths: Array<{ path: string; rule: GitRule }> = []
  readonly #root: string
  readonly #uploadedSeparately: ReadonlySet<string>
  /** The ancestor directories of the separately uploaded paths. */
  readonly #separateAncestors: ReadonlySet<string>

  /** @param uploadedSeparately absolute paths that are uploaded separately, such as a map's inputs */
  constructor(root: string, uploadedSeparately: ReadonlySet<string>) {
    const ancestors = new Set<string>()
    for (const path of uploadedSeparately)
      for (let dir = dirname(path); !ancestors.has(dir); dir = dirname(dir)) ancestors.add(dir)
    this.#root = root
    this.#uploadedSeparately = uploadedSeparately
    this.#separateAncestors = ancestors
  }

  /**
   * Records an ignored entry.
   * @param rules the rules of its parent directory
   */
  async add(path: string, isFolder: boolean, rules: IgnoreRules, rule: GitRule): Promise<void> {
    const slash = isFolder ? '/' : ''
    const absolutePath = join(this.#root, path)
    if (rules.isIgnoredForSwarm(basename(path) + slash)) return
    const isPartlyUploaded = this.#separateAncestors.has(absolutePath)
    if (isPartlyUploaded && !(await this.#hasOtherFiles(absolutePath))) return
    if (!isFolder && (await isCredentialFile(absolutePath))) this.credentials.push(path)
    else if (!(await this.isToolArtifact(path, isFolder)))
      this.#paths.push({ path: `${isPartlyUploaded ? 'the rest of ' : ''}${path}${slash}`, rule })
  }

  /** Whether an entry is not worth reporting: it is hidden, a cache, a virtual environment or a result directory. */
  async isToolArtifact(path: string, isFolder: boolean): Promise<boolean> {
    if (TOOL_ARTIFACTS.test(basename(path))) return true
    if (!isFolder) return false
    return peekText(join(this.#root, path, '.gitignore')) === RESULT_MARK || (await this.#isVirtualEnv(path))
  }

  /** Returns at most one message. It lists the shallowest paths first. */
  notes(): string[] {
    const depth = (path: string): number => path.slice(0, -1).split('/').length
    const sorted = this.#paths.toSorted((a, b) => depth(a.path) - depth(b.path))
    const names = sorted.map(({ path }) => shownName(path))
    if (names.length === 0) return []
    const rules = [...Map.groupBy(sorted, ({ rule }) => rule.file)].map(([file, group]) =>
      ruleText({ file, pattern: someNames([...new Set(group.map(({ rule }) => rule.pattern))], MAX_NAMES) })
    )
    return [
      `${someNames(names, MAX_NAMES)}: listed in ${someNames(rules, MAX_NAMES)}; if the program needs one, use --include NAME, or add !NAME to .swarmignore`
    ]
  }

  /**
   * Whether a directory contains anything that is not uploaded separately, such as the labels beside a map's images.
   */
  async #hasOtherFiles(folder: string): Promise<boolean> {
    for (const name of await readdir(folder).catch((): string[] => [])) {
      const path = join(folder, name)
      if (this.#uploadedSeparately.has(path) || TOOL_ARTIFACTS.test(name)) continue
      if (!this.#separateAncestors.has(path) || (await this.#hasOtherFiles(path))) return true
    }
    return false
  }

  async #isVirtualEnv(path: string): Promise<boolean> {
    return (await stat(pathIn(this.#root, `${path}/${VENV_MARKER_FILE}`)).catch(() => undefined)) !== undefined
  }
}
