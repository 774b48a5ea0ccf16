/** `--include`: paths that a job gets although git ignores them, and what stays out even there. */
import { existsSync, lstatSync, statSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'
import { withParents } from '../../../core/disk/folder.ts'
import { peekText } from '../../../core/disk/text-file.ts'
import { hasToken, type TokenFormat } from '../../../core/text/token-formats.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { RESULT_MARK } from '../git-ignored.ts'
import { VENV_MARKER_FILE } from '../ignore-rules.ts'

/** The fields of a dataset that carries an included path. */
export interface Placement {
  /** The directory that gets its files, relative to the root of the upload. */
  placeIn?: string | undefined
  /** The paths in it that stay out. */
  except?: string[] | undefined
}

export interface IncludingJob {
  /** Relative to the working directory. */
  include?: string | readonly string[] | undefined
  data?: ReadonlyArray<Placement & { path?: string | undefined }> | undefined
}

/** Absolute paths. */
export interface Included {
  paths: string[]
  /** Those that travel as datasets. The archive has only what a dataset loses: directories and executables. */
  large: string[]
  /** What those datasets leave out. The archive has the symlinks among it. */
  excepted?: string[]
}

export function includedOf(dir: string, { include = [], data = [] }: IncludingJob): Included {
  const paths = [include].flat().map((path) => resolve(dir, path))
  const large = data.flatMap(({ path, placeIn, except }) => {
    if (placeIn === undefined || path === undefined) return []
    const skipped = new Set(except)
    const isCarried = (each: string): boolean =>
      isWithin(each, path) && !withParents(each).some((step) => skipped.has(relative(path, step)))
    return [path, ...paths.filter(isCarried)]
  })
  const excepted = data.flatMap(({ path = '', except = [] }) => except.map((name) => join(path, name)))
  return { paths, large, excepted }
}

/** Not `.cache`, where programs keep their progress. The caches of tools have a marker. */
const GENERATED =
  /^(__pycache__|node_modules|swarm-results|\.(git|ipynb_checkpoints|tox|nox|pixi|DS_Store))$|\.(pyc|egg-info)$/
const GENERATED_MARKERS = [VENV_MARKER_FILE, 'conda-meta', 'CACHEDIR.TAG']

/** Whether it is a cache, a Python environment or the result of a job. */
export function isGenerated(path: string, isFolder: boolean): boolean {
  if (GENERATED.test(basename(path))) return true
  if (!isFolder) return false
  const isMarked = GENERATED_MARKERS.some((name) => existsSync(join(path, name)))
  return isMarked || peekText(join(path, '.gitignore')) === RESULT_MARK
}

/** Not `tokens.txt` or `secret_garden.txt`, which are data. */
const SECRET_NAME =
  /(^|[._-])(secrets?|credentials?|creds|passw(or)?ds?|(api|access|private|secret|openai|wandb)[_-]?keys?|token)(\.(local|dev|prod))?(\.(txt|json|ya?ml|toml|ini|cfg|conf|py|sh))?$|\.(key|env|tfvars|tfstate)$/i
const SETTINGS_NAME = /\.(ya?ml|toml|ini|cfg|conf|properties|sh|py)$|(config|settings|auth|keys?)[^/]*\.json$/i
const SECRET_TEXT =
  /(?:(?:api|access|secret|private|wandb)[_-]?key|(?:api|access|auth|hf|hub|bot|github|\b)[_-]?token|secret|passw(?:or)?d)["']? {0,8}[:=] {0,8}(?:["'][\w/+][^\s"']{5,999}["']|[\w/+][\w/+=!@#%-]{5,999}\r?$)/im
const TEXT_NAME = /\.(txt|json|md|ipynb)$|^[^.]+$/i
/** `--include` leaves out files with these. The other formats stop the submission, because jobs rely on getting the files. */
const WITHHELD_TOKENS: TokenFormat[] = ['huggingFace', 'openAi', 'gitHubClassic', 'privateKey']
const MAX_SECRET_BYTES = 64 << 10

/**
 * A guess, for ignored files that the user has not named: secrets are a common reason to ignore a file.
 * @param readsAny whether to read any small file, and not only settings. Data may quote a password
 */
export function looksSecret(path: string, isFolder: boolean, readsAny = false): boolean {
  return guessSecret(path, isFolder, readsAny)
}

/** Whether `--include` skips a path in a directory or among the matches of a pattern. */
export function isWithheld(path: string, isFolder: boolean, readsAny = false): boolean {
  return guessSecret(path, isFolder, readsAny, WITHHELD_TOKENS)
}

function guessSecret(path: string, isFolder: boolean, readsAny: boolean, formats?: TokenFormat[]): boolean {
  const name = basename(path)
  if (isFolder) return /^\.?(secrets|credentials)$/i.test(name)
  const isNamed = SECRET_NAME.test(name)
  const isSettings = readsAny || SETTINGS_NAME.test(name)
  if (!isNamed && !isSettings && !TEXT_NAME.test(name)) return false
  const info = existsSync(path) ? statSync(path) : undefined
  if (info?.isFile() !== true || info.size > MAX_SECRET_BYTES) return false
  const text = peekText(path)
  return isNamed || hasToken(text, formats) || (isSettings && SECRET_TEXT.test(text))
}

/** The same guess, for an old version of any file. A line that the file still has is uploaded anyway. */
export function hadSecret(path: string, oldText: string): boolean {
  if (SECRET_NAME.test(basename(path)) || hasToken(oldText)) return true
  // Code has `environ["API_KEY"] = …`, and notebooks escape their quotes.
  const suspects = oldText.split(/\r?\n/).filter((line) => SECRET_TEXT.test(line.replaceAll(/[\\\]]/g, '')))
  if (suspects.length === 0) return false
  const isFile = existsSync(path) && lstatSync(path).isFile()
  const kept = new Set(isFile ? peekText(path).split(/\r?\n/) : [])
  return suspects.some((line) => !kept.has(line))
}
