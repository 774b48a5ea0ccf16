/** Detects whether Swarm runs from a git clone or an npm package, and derives paths and versions from that. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readManifest } from './code/manifest.ts'
import { sudoFinds } from './sudo.mjs'
import { shellWord } from './text/shell-word.ts'

/** The folder with `node/` and `testnet/` in it: the clone, or `dist` of the package. */
export const CODE_FOLDER = join(import.meta.dirname, '../..')

/** Whether this is the built package. */
export const IS_PACKAGE = import.meta.filename.endsWith('.js')

/** The folder with `package.json`: the clone, the package, or the copy of them that a running node uses. */
export const ROOT = IS_PACKAGE ? dirname(CODE_FOLDER) : CODE_FOLDER

/**
 * A running node executes from a copy of Swarm's files (code/copies.ts). This is the manifest of that copy, and
 * undefined in every other process.
 */
export const COPY = readManifest(ROOT)

/** The clone, or the folder of the package. */
export const INSTALLED_IN = COPY?.root ?? ROOT

/** What a sandbox must see to run this code. A clone may also hold its owner's files, such as `.env`. */
export function codePaths(): string[] {
  if (COPY !== undefined) return [process.execPath, dirname(dirname(ROOT))]
  const names = ['package.json', 'node_modules', 'dist', 'bundle', 'node', 'protocol', 'proto', 'scripts']
  return [process.execPath, ...names.map((name) => join(ROOT, name)).filter((path) => existsSync(path))]
}

/** The folder with the commands `swarm` and `swarm-testnet`. */
export const COMMANDS_FOLDER = join(INSTALLED_IN, 'scripts')

/** The commands to suggest in messages. In a clone they include paths, because a clone need not be on the PATH. */
export const SUGGESTED_COMMANDS = IS_PACKAGE
  ? { setup: 'swarm setup', start: 'swarm start', swarm: 'swarm', testnet: 'swarm-testnet' }
  : { setup: 'npm run setup', start: 'npm start', swarm: 'scripts/swarm', testnet: 'scripts/swarm-testnet' }

/**
 * Resolves a user-supplied path. One that starts with `testnet/scenarios` or `testnet/examples`, as in the docs, and
 * does not exist in the current directory, resolves to the file shipped with Swarm.
 */
export function resolveShippedPath(path: string): string {
  if (!/^(?:\.\/)?testnet\/(?:scenarios|examples)(?:\/|$)/.test(path) || existsSync(path)) return path
  const shippedPath = join(CODE_FOLDER, path)
  return existsSync(shippedPath) ? shippedPath : path
}

/** Builds a command such as `sudo swarm doctor`, with the full path of `swarm` if sudo would not find it. */
export function asRoot(subcommand: string): string {
  const command = join(COMMANDS_FOLDER, 'swarm')
  if (!IS_PACKAGE || sudoFinds('swarm', command)) return `sudo ${SUGGESTED_COMMANDS.swarm} ${subcommand}`
  return `sudo ${shellWord(command)} ${subcommand}`
}

/** The state of the repository from which this code comes. */
export interface Source {
  commit: string
  /** Whether files differ from the commit. Also true if that is unknown. */
  dirty: boolean
}

/** e.g. `0.1.0` */
export function swarmVersion(): string {
  return (JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string }).version
}

/** Version and commit for display and bug reports, such as `0.1.0 (cff24854aa93)`. */
export function versionLine(): string {
  if (COPY !== undefined) return COPY.version
  const { commit, dirty } = sourceOf()
  return `${swarmVersion()} (${commit.slice(0, 12)}${dirty ? ', changed' : ''})`
}

/** In a clone, git knows the commit. In a package, the build has stored it. */
export function sourceOf(): Source {
  if (IS_PACKAGE) return JSON.parse(readFileSync(join(CODE_FOLDER, 'source.json'), 'utf8')) as Source
  // Without this check, git would report on an enclosing repository.
  if (existsSync(join(ROOT, '.git')))
    return {
      commit: git('rev-parse', 'HEAD') ?? 'unknown',
      dirty: git('status', '--porcelain', '--untracked-files=no') !== ''
    }
  const commit = archivedCommit()
  return { commit: commit ?? 'unknown', dirty: commit === undefined }
}

/** `git archive`, which GitHub's source archives also use, writes the commit into this file (see .gitattributes). */
function archivedCommit(): string | undefined {
  return /^[0-9a-f]{40}/.exec(readFileSync(join(ROOT, 'scripts', 'setup', 'commit.txt'), 'utf8'))?.[0]
}

/** Undefined if this is not a clone or git is not installed. */
function git(...gitArgs: string[]): string | undefined {
  try {
    // Without `safe.directory`, git run as root refuses to read another user's clone. With optional locks, it
    // would replace that user's index.
    const args = ['--no-optional-locks', '-c', 'safe.directory=*', ...gitArgs]
    return execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim()
  } catch {
    return undefined
  }
}
