/** Asks git where a repository's ignore rules are, and which files it tracks. */
import { execFile, spawnSync } from 'node:child_process'
import { existsSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { callerEnv } from '../../core/caller-env.ts'
import { nameOf } from './byte-names.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'
import { UID_SHIFT } from '../../machine/privileged/monitor/grants/grant.ts'
import { isNodeWritten } from '../../core/disk/node-written.ts'

const TIMEOUT_MS = 30_000
const MAX_LIST_BYTES = 256 << 20
/** A repository's settings can name a program as its monitor. */
const NO_MONITOR = ['-c', 'core.fsmonitor=false']
const OWN_ENV = {
  // They can also name one that fetches missing objects.
  GIT_ALLOW_PROTOCOL: 'none',
  // A node that a git hook has started has these of another repository.
  GIT_DIR: undefined,
  GIT_COMMON_DIR: undefined,
  GIT_WORK_TREE: undefined,
  GIT_INDEX_FILE: undefined
}

export interface GitSettings {
  /** `info/exclude`, then the global files. They need not exist. */
  excludeFiles: string[]
  ignoresCase: boolean
  /** Set if git did not answer, so that these are its defaults. */
  problem?: string
}

/** Whether a folder is the top of a clone, a worktree or a submodule. */
export function isRepository(dir: string): boolean {
  const git = join(dir, '.git')
  return existsSync(git) && (statSync(git).isFile() || existsSync(join(git, 'HEAD')))
}

/** The top of the repository that a folder lies in. @param dir a real path */
export function repositoryOf(dir: string): string | undefined {
  if (isRepository(dir)) return dir
  return dirname(dir) === dir ? undefined : repositoryOf(dirname(dir))
}

export async function gitSettings(top: string): Promise<GitSettings> {
  const users = await usersOf(top)
  const ask = async (env: NodeJS.ProcessEnv, ...args: string[]): Promise<string> =>
    nameOf(await git(top, [...named(top), ...args], env)).replace(/\n$/, '')
  try {
    const [ignoresCase, ...files] = await Promise.all([
      ask(users[0], 'config', '--type=bool', '--default=false', 'core.ignoreCase'),
      ask(users[0], 'rev-parse', '--git-path', 'info/exclude'),
      ...users.map(
        async (env) => await ask(env, 'config', '--type=path', '--default', globalFile(env), 'core.excludesFile')
      )
    ])
    const settings = { excludeFiles: files.map((file) => resolve(top, file)), ignoresCase: ignoresCase === 'true' }
    // It cannot reach LDAP or SSSD.
    const lacksUser = isConfined() && users.length === 1 && (Number(callerEnv()['SUDO_UID']) || ownerOf(top)) !== 0
    return lacksUser ? { ...settings, problem: 'a confined node finds only the homes in /etc/passwd' } : settings
  } catch (error) {
    const { code, stderr } = error as { code?: unknown; stderr?: Buffer }
    const problem = code === 'ENOENT' ? 'git is not installed' : stderr?.toString().split('\n', 1)[0] || 'git failed'
    return { excludeFiles: [join(top, '.git/info/exclude'), ...users.map(globalFile)], ignoresCase: true, problem }
  }
}

function globalFile(env: NodeJS.ProcessEnv): string {
  return join(env['XDG_CONFIG_HOME'] || `${env['HOME']}/.config`, 'git/ignore')
}

/** All that is read to apply git's rules to a folder. `namedIn` is set for paths that its repository chooses. */
export async function gitFilesOf(folder: string): Promise<Array<{ path: string; namedIn?: string }>> {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return []
  const dir = realpathSync(folder)
  const top = repositoryOf(dir)
  const users = await usersOf(top ?? dir)
  const ask = async (args: string[], env?: NodeJS.ProcessEnv): Promise<string> =>
    await git('/', args, env).then(String, () => '')
  const settingsOf = async (...flags: string[]): Promise<string[]> => {
    const lists = users.map(async (env) => {
      const [origins, ignore] = await Promise.all([
        ask([...flags, 'config', '-z', '--list', '--name-only', '--show-origin'], env),
        ask([...flags, 'config', '--type=path', 'core.excludesFile'], env)
      ])
      return [...(origins.match(/(?<=(?:^|\0)file:)[^\0]+/g) ?? []), ignore.trimEnd() || globalFile(env)]
    })
    return (await Promise.all(lists)).flat().map((path) => resolve(top ?? dir, path))
  }
  // Repositories inside the folder use the global settings too.
  const [global, local, dirs] = await Promise.all([
    settingsOf(),
    top === undefined ? [] : settingsOf(...named(top)),
    top === undefined ? '' : ask([...named(top), 'rev-parse', '--git-dir', '--git-common-dir'])
  ])
  const fixed = new Set(global)
  if (top === undefined) return [...fixed].map((path) => ({ path }))
  const namedIn = join(top, '.git')
  fixed.add(namedIn)
  for (let at = dir; at !== top; at = dirname(at)) fixed.add(join(dirname(at), '.gitignore'))
  const all = new Set([...fixed, ...(dirs.match(/^\/.*/gm) ?? []), ...local])
  return [...all].map((path) => (fixed.has(path) ? { path } : { path, namedIn }))
}

function ownerOf(path: string): number {
  const { uid } = statSync(path)
  return isConfined() && uid > UID_SHIFT ? uid - UID_SHIFT : uid
}

/** The environments in which git finds the user's settings. Root works for whoever typed sudo, or owns the repository. */
async function usersOf(top: string): Promise<[NodeJS.ProcessEnv, ...NodeJS.ProcessEnv[]]> {
  const env = callerEnv()
  const self = process.getuid?.() ?? 0
  // systemd gives root's services no HOME.
  const caller = { ...env, HOME: env['HOME'] || (await homeOf(self)) }
  const uid = self === 0 ? Number(env['SUDO_UID']) || ownerOf(top) : 0
  const sent = isConfined() && uid === Number(env['SUDO_UID']) ? env['SUDO_HOME'] : undefined
  const home = uid === 0 ? undefined : sent || (await homeOf(uid))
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
 * The tracked files below a folder and their parents, relative to it. Empty if git is missing or fails: the upload then
 * lists what it leaves out.
 * @param dir a real path
 */
export async function trackedPaths(dir: string, which: 'all' | 'unmodified'): Promise<Set<string>> {
  const paths = new Set<string>()
  const top = repositoryOf(dir)
  if (top === undefined) return paths
  // Comparing files runs the repository's filters, and a live node could add one after `withoutFilters`.
  if (which === 'unmodified' && isNodeWritten(dir)) return paths
  const list = ['ls-files', '-z', '-v', '--cached']
  const ask = async (): Promise<Buffer> =>
    await git(dir, which === 'all' ? [...named(top), ...list] : [...(await withoutFilters(top)), ...list, '--modified'])
  const listed = await ask().catch(() => Buffer.of())
  for (const [file, lines] of Map.groupBy(listed.toString('latin1').split('\0').slice(0, -1), (line) =>
    line.slice(2)
  )) {
    // A modified file is listed a second time, and one that git does not check has another tag than H.
    if (which === 'unmodified' && !lines.every((line) => line.startsWith('H'))) continue
    for (let path = nameOf(Buffer.from(file, 'latin1')); !paths.has(path); path = dirname(path)) paths.add(path)
  }
  return paths
}

/** Flags that turn off the filters of another user's repository. A comparison runs them, and under sudo git allows that. */
async function withoutFilters(top: string): Promise<string[]> {
  if (statSync(join(top, '.git')).uid === process.getuid?.()) return []
  // In a grant, the owner has another uid than the one that git expects under sudo.
  const place = isConfined() ? named(top) : []
  const keys = (await git(top, [...place, 'config', '-z', '--list', '--name-only'])).toString().split('\0')
  const filters = keys.filter((key) => key.startsWith('filter.'))
  if (filters.some((key) => /[=\uFFFD]/.test(key))) throw new Error('-c cannot name this filter')
  return [...place, ...filters.flatMap((key) => ['-c', `${key}=`])]
}

/** The tracked files of a folder, and of the repositories inside it. Git is asked only when needed. */
export class TrackedFiles {
  /** Tracked paths that were not exempted, because git may not compare them. */
  readonly unchecked: string[] = []
  readonly #dir: string
  readonly #lists = new Map<string, Set<string>>()

  /** @param dir a real path */
  constructor(dir: string) {
    this.#dir = dir
  }

  /**
   * Whether a rule does not apply to a path, because git tracks it. People write their keys into tracked templates that
   * their project ignores, so a `.gitignore` in the upload still applies to modified files.
   */
  async exempts(path: string, { isOuter }: { isOuter: boolean }): Promise<boolean> {
    let folder = dirname(path)
    while (folder !== '.' && !isRepository(join(this.#dir, folder))) folder = dirname(folder)
    const which = isOuter ? 'all' : 'unmodified'
    const list = this.#lists.get(`${which} ${folder}`) ?? (await trackedPaths(join(this.#dir, folder), which))
    this.#lists.set(`${which} ${folder}`, list)
    if (
      !isOuter &&
      list.size === 0 &&
      (await this.exempts(path, { isOuter: true })) &&
      isNodeWritten(join(this.#dir, folder))
    )
      this.unchecked.push(path)
    return list.has(folder === '.' ? path : path.slice(folder.length + 1))
  }
}

/** Whether git ignores anything in a folder. It blocks, so it is for commands and not for the node. */
export function hasIgnoredFiles(cwd: string): boolean {
  const args = [...NO_MONITOR, 'ls-files', '--others', '--ignored', '--exclude-standard']
  return Boolean(
    spawnSync('git', args, { cwd, env: { ...process.env, ...OWN_ENV }, encoding: 'latin1', timeout: TIMEOUT_MS }).stdout
  )
}

/** With these flags, git also reads another user's repository. They are only for commands that run none of its programs. */
function named(top: string): string[] {
  return [`--git-dir=${join(top, '.git')}`, `--work-tree=${top}`]
}

/** Runs git in a user's repository. */
export async function git(cwd: string, args: string[], user: NodeJS.ProcessEnv = {}): Promise<Buffer> {
  const env = { ...process.env, ...user, ...OWN_ENV }
  const options = { cwd, env, encoding: 'buffer', timeout: TIMEOUT_MS, maxBuffer: MAX_LIST_BYTES } as const
  return (await promisify(execFile)('git', [...NO_MONITOR, ...args], options)).stdout
}
