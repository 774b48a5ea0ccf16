/** Queries git for a repository's ignore files and tracked files. */
import { execFile, spawnSync } from 'node:child_process'
import { existsSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { callerEnv } from '../../core/caller-env.ts'
import { nameOf } from './byte-names.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'
import { UID_SHIFT } from '../../machine/privileged/monitor/grants/grant.ts'

const TIMEOUT_MS = 30_000
const MAX_LIST_BYTES = 256 << 20
/** Disables fsmonitor, through which a repository's config could run an arbitrary program. */
const NO_MONITOR = ['-c', 'core.fsmonitor=false']
const GIT_ENV_OVERRIDES = {
  // The config could also run a program to fetch missing objects.
  GIT_ALLOW_PROTOCOL: 'none',
  // A node started from a git hook inherits these variables, which point to another repository.
  GIT_DIR: undefined,
  GIT_COMMON_DIR: undefined,
  GIT_WORK_TREE: undefined,
  GIT_INDEX_FILE: undefined
}

export interface GitSettings {
  /** `info/exclude`, then the global files. They need not exist. */
  excludeFiles: string[]
  ignoresCase: boolean
  /** Set if git failed, in which case the other fields hold git's defaults. */
  problem?: string
}

/** Whether a directory is the root of a clone, a worktree or a submodule. */
export function isRepository(dir: string): boolean {
  const git = join(dir, '.git')
  return existsSync(git) && (statSync(git).isFile() || existsSync(join(git, 'HEAD')))
}

/**
 * The root of the repository that contains a directory.
 * @param dir a path with symlinks resolved
 */
export function repositoryOf(dir: string): string | undefined {
  if (isRepository(dir)) return dir
  return dirname(dir) === dir ? undefined : repositoryOf(dirname(dir))
}

export async function gitSettings(repoRoot: string): Promise<GitSettings> {
  const userEnvs = await userEnvsOf(repoRoot)
  const runGit = async (env: NodeJS.ProcessEnv, ...args: string[]): Promise<string> =>
    nameOf(await git(repoRoot, [...explicitRepoFlags(repoRoot), ...args], env)).replace(/\n$/, '')
  try {
    const [ignoresCase, ...files] = await Promise.all([
      runGit(userEnvs[0], 'config', '--type=bool', '--default=false', 'core.ignoreCase'),
      runGit(userEnvs[0], 'rev-parse', '--git-path', 'info/exclude'),
      ...userEnvs.map(
        async (env) =>
          await runGit(env, 'config', '--type=path', '--default', globalIgnoreFile(env), 'core.excludesFile')
      )
    ])
    const settings = { excludeFiles: files.map((file) => resolve(repoRoot, file)), ignoresCase: ignoresCase === 'true' }
    // A confined node cannot reach LDAP or SSSD to look up the user's home.
    const lacksUser =
      isConfined() && userEnvs.length === 1 && (Number(callerEnv()['SUDO_UID']) || ownerOf(repoRoot)) !== 0
    return lacksUser ? { ...settings, problem: 'a confined node finds only the homes in /etc/passwd' } : settings
  } catch (error) {
    const { code, stderr } = error as { code?: unknown; stderr?: Buffer }
    const problem = code === 'ENOENT' ? 'git is not installed' : stderr?.toString().split('\n', 1)[0] || 'git failed'
    return {
      excludeFiles: [join(repoRoot, '.git/info/exclude'), ...userEnvs.map(globalIgnoreFile)],
      ignoresCase: true,
      problem
    }
  }
}

function globalIgnoreFile(env: NodeJS.ProcessEnv): string {
  return join(env['XDG_CONFIG_HOME'] || `${env['HOME']}/.config`, 'git/ignore')
}

/**
 * Lists every path that is read to apply git's ignore rules to a directory. For a path that the repository itself
 * chooses, in its config or its `.git` file, `namedIn` is that repository's `.git`.
 */
export async function gitFilesOf(folder: string): Promise<Array<{ path: string; namedIn?: string }>> {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return []
  const dir = realpathSync(folder)
  const repoRoot = repositoryOf(dir)
  const userEnvs = await userEnvsOf(repoRoot ?? dir)
  const runGit = async (args: string[], env?: NodeJS.ProcessEnv): Promise<string> =>
    await git('/', args, env).then(String, () => '')
  const configFilesOf = async (...flags: string[]): Promise<string[]> => {
    const lists = userEnvs.map(async (env) => {
      const [origins, ignore] = await Promise.all([
        runGit([...flags, 'config', '-z', '--list', '--name-only', '--show-origin'], env),
        runGit([...flags, 'config', '--type=path', 'core.excludesFile'], env)
      ])
      return [...(origins.match(/(?<=(?:^|\0)file:)[^\0]+/g) ?? []), ignore.trimEnd() || globalIgnoreFile(env)]
    })
    return (await Promise.all(lists)).flat().map((path) => resolve(repoRoot ?? dir, path))
  }
  // Nested repositories use the global settings too.
  const [global, local, dirs] = await Promise.all([
    configFilesOf(),
    repoRoot === undefined ? [] : configFilesOf(...explicitRepoFlags(repoRoot)),
    repoRoot === undefined ? '' : runGit([...explicitRepoFlags(repoRoot), 'rev-parse', '--git-dir', '--git-common-dir'])
  ])
  const fixedPaths = new Set(global)
  if (repoRoot === undefined) return [...fixedPaths].map((path) => ({ path }))
  const namedIn = join(repoRoot, '.git')
  fixedPaths.add(namedIn)
  for (let current = dir; current !== repoRoot; current = dirname(current))
    fixedPaths.add(join(dirname(current), '.gitignore'))
  const all = new Set([...fixedPaths, ...(dirs.match(/^\/.*/gm) ?? []), ...local])
  return [...all].map((path) => (fixedPaths.has(path) ? { path } : { path, namedIn }))
}

function ownerOf(path: string): number {
  const { uid } = statSync(path)
  return isConfined() && uid > UID_SHIFT ? uid - UID_SHIFT : uid
}

/**
 * The environments in which git finds the user's settings. Root acts on behalf of the user who ran sudo, or else the
 * repository's owner.
 */
async function userEnvsOf(repoRoot: string): Promise<[NodeJS.ProcessEnv, ...NodeJS.ProcessEnv[]]> {
  const env = callerEnv()
  const processUid = process.getuid?.() ?? 0
  // systemd gives root's services no HOME.
  const caller = { ...env, HOME: env['HOME'] || (await homeOf(processUid)) }
  const uid = processUid === 0 ? Number(env['SUDO_UID']) || ownerOf(repoRoot) : 0
  const sudoHome = isConfined() && uid === Number(env['SUDO_UID']) ? env['SUDO_HOME'] : undefined
  const home = uid === 0 ? undefined : sudoHome || (await homeOf(uid))
  if (home === undefined) return [caller]
  return [{ HOME: home, XDG_CONFIG_HOME: undefined, GIT_CONFIG_GLOBAL: undefined }, caller]
}

export async function homeOf(uid: number): Promise<string | undefined> {
  const found = await promisify(execFile)('getent', ['passwd', String(uid)], { timeout: TIMEOUT_MS }).catch(
    () => undefined
  )
  return found?.stdout.split(':')[5]
}

/**
 * The tracked files under a directory, and their parent directories, as relative paths. Empty if git is missing or
 * fails, in which case the upload reports what it excludes.
 * @param dir a path with symlinks resolved
 */
export async function trackedPaths(dir: string): Promise<Set<string>> {
  const paths = new Set<string>()
  const repoRoot = repositoryOf(dir)
  if (repoRoot === undefined) return paths
  const listed = await git(dir, [...explicitRepoFlags(repoRoot), 'ls-files', '-z', '--cached']).catch(() => Buffer.of())
  for (const file of listed.toString('latin1').split('\0').slice(0, -1))
    for (let path = nameOf(Buffer.from(file, 'latin1')); !paths.has(path); path = dirname(path)) paths.add(path)
  return paths
}

export function isOwnRepository(repoRoot: string): boolean {
  return statSync(join(repoRoot, '.git')).uid === process.getuid?.()
}

/**
 * Flags that disable the filters of another user's repository. Checking for modifications runs them, and under sudo git
 * allows that.
 */
export async function withoutFilters(repoRoot: string): Promise<string[]> {
  if (isOwnRepository(repoRoot)) return []
  // A confined node sees a granted directory through a mount that shifts uids, so the owner's uid differs from the one
  // that git expects under sudo.
  const repoFlags = isConfined() ? explicitRepoFlags(repoRoot) : []
  const keys = (await git(repoRoot, [...repoFlags, 'config', '-z', '--list', '--name-only'])).toString().split('\0')
  const filters = keys.filter((key) => key.startsWith('filter.'))
  if (filters.some((key) => /[=\uFFFD]/.test(key))) throw new Error('-c cannot name this filter')
  return [...repoFlags, ...filters.flatMap((key) => ['-c', `${key}=`])]
}

/** The tracked files of a directory and its nested repositories. Git is queried lazily. */
export class TrackedFiles {
  readonly #dir: string
  readonly #lists = new Map<string, Set<string>>()

  /** @param dir a path with symlinks resolved */
  constructor(dir: string) {
    this.#dir = dir
  }

  /** Whether git tracks a file, or one below a directory. Git's ignore rules do not apply to such a file. */
  async has(path: string): Promise<boolean> {
    let folder = dirname(path)
    while (folder !== '.' && !isRepository(join(this.#dir, folder))) folder = dirname(folder)
    const list = this.#lists.get(folder) ?? (await trackedPaths(join(this.#dir, folder)))
    this.#lists.set(folder, list)
    return list.has(folder === '.' ? path : path.slice(folder.length + 1))
  }
}

/** Whether git ignores anything in a directory. It blocks, so use it only in commands, not in the node. */
export function hasIgnoredFiles(cwd: string): boolean {
  const args = [...NO_MONITOR, 'ls-files', '--others', '--ignored', '--exclude-standard']
  return Boolean(
    spawnSync('git', args, {
      cwd,
      env: { ...process.env, ...GIT_ENV_OVERRIDES },
      encoding: 'latin1',
      timeout: TIMEOUT_MS
    }).stdout
  )
}

/**
 * With these flags, git also reads another user's repository. Use them only for commands that run no programs from its
 * config.
 */
function explicitRepoFlags(repoRoot: string): string[] {
  return [`--git-dir=${join(repoRoot, '.git')}`, `--work-tree=${repoRoot}`]
}

/** Runs git in a user's repository. */
export async function git(
  cwd: string,
  args: string[],
  userEnv: NodeJS.ProcessEnv = {},
  input?: Buffer
): Promise<Buffer> {
  const env = { ...process.env, ...userEnv, ...GIT_ENV_OVERRIDES }
  const options = { cwd, env, encoding: 'buffer', timeout: TIMEOUT_MS, maxBuffer: MAX_LIST_BYTES } as const
  const running = promisify(execFile)('git', [...NO_MONITOR, ...args], options)
  // If git ends without reading its input, its exit code tells why.
  running.child.stdin?.on('error', () => {}).end(input)
  return (await running).stdout
}

/** Asks git about a repository's objects or refs. Undefined if it fails. It blocks, so use it only in commands. */
export function askGit(repoRoot: string, ...args: string[]): Buffer | undefined {
  const flags = [...NO_MONITOR, '--no-replace-objects', ...explicitRepoFlags(repoRoot)]
  const options = { cwd: repoRoot, env: { ...process.env, ...GIT_ENV_OVERRIDES }, timeout: TIMEOUT_MS }
  const { status, stdout } = spawnSync('git', [...flags, ...args], options)
  return status === 0 ? stdout : undefined
}
