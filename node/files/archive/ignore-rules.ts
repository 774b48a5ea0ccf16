/**
 * Applies `.gitignore` and `.swarmignore`, in the packed folder and in every folder below it, as git does. The page in the browser
 * has the same rules, so that it does not upload what is left out anyway.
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

function patternsOf(text: string): Ignore | undefined {
  return text.trim() === '' ? undefined : ignore().add(text)
}

/** The patterns that apply in one folder: its own, and those of the folders above it. */
export class IgnoreRules {
  readonly #own: Ignore | undefined
  /** The patterns of `.swarmignore` alone. */
  readonly #forSwarm: Ignore | undefined
  readonly #named: NamedCredentials
  readonly #above: { rules: IgnoreRules; name: string } | undefined

  private constructor(texts: readonly string[], above: { rules: IgnoreRules; name: string } | undefined) {
    const text = pastedPatterns(texts.join('\n'))
    this.#own = patternsOf(text)
    this.#forSwarm = patternsOf(pastedPatterns(texts[1] ?? ''))
    // `!requirements.txt` follows `*.txt` in many a `.gitignore`, and is no consent to upload a password.
    const forGit = (texts[0] ?? '').replaceAll(/^!.*\.(txt|in)\s*$/gm, '')
    this.#named = new NamedCredentials(pastedPatterns(`${forGit}\n${texts[1] ?? ''}`))
    this.#above = above
  }

  /** The rules of a folder, by the texts of its ignore files. `above` has those of its parent, and the folder's name there. */
  static of(texts: readonly string[], above?: { rules: IgnoreRules; name: string }): IgnoreRules {
    return new IgnoreRules(texts, above)
  }

  /**
   * Whether an entry of this folder is left out. A folder that is left out is not searched, as in git.
   * @param byGit whether git ignores it, where the patterns of `.gitignore` do not decide that
   */
  ignores(name: string, isFolder: boolean, byGit?: boolean): boolean {
    const path = isFolder ? `${name}/` : name
    return NEVER_PACKED.includes(name) || (this.#verdictForSwarm(path) ?? byGit ?? this.#verdict(path) ?? false)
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
    return this.#verdict(isFolder ? `${name}/` : name) !== undefined
  }

  /** A `.swarmignore` decides before any `.gitignore`, also before a deeper one such as DVC writes. */
  #verdictForSwarm(path: string): boolean | undefined {
    const { ignored, unignored } = this.#forSwarm?.test(path) ?? { ignored: false, unignored: false }
    if (ignored || unignored) return ignored
    return this.#above === undefined ? undefined : this.#above.rules.#verdictForSwarm(`${this.#above.name}/${path}`)
  }

  /** The deepest folder with a matching pattern decides. */
  #verdict(path: string): boolean | undefined {
    const { ignored, unignored } = this.#own?.test(path) ?? { ignored: false, unignored: false }
    // The entries of an ignored folder are asked for only if another ignore file has included that folder.
    const folder = path.slice(0, path.lastIndexOf('/', path.length - 2) + 1)
    const isOverruled = ignored && this.#above !== undefined && folder !== '' && this.#own?.ignores(folder) === true
    if ((ignored || unignored) && !isOverruled) return ignored
    return this.#above === undefined ? undefined : this.#above.rules.#verdict(`${this.#above.name}/${path}`)
  }
}
