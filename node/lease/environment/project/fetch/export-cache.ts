/**
 * Remembers what uv has exported from a lock that it found up to date, as long as nothing has changed that it reads.
 * Contents count, and not modification times.
 */
import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { mkdir, readdir, rm, stat } from 'node:fs/promises'
import { delimiter, dirname, join, resolve } from 'node:path'
import { parse as parseToml } from 'smol-toml'
import * as z from 'zod'
import { replaceFile } from '../../../../core/disk/replace-file.ts'
import { cacheFolder, homeFolder } from '../../../../core/disk/user-folders.ts'
import { readJson } from '../../../../core/text/json.ts'
import { findEnvironment } from '../../environment.ts'
import { digestOfText } from '../../layer-names.ts'
import type { UvRun } from './local-uv.ts'

const KEPT_MS = 30 * 24 * 3_600_000
/** uv reads these in a project's directory, and in those above it. */
const PROJECT_FILES = ['pyproject.toml', 'uv.toml', 'uv.lock']
/** With these, uv reads or runs in other places than the usual ones. */
const REDIRECTS = ['UV_PROJECT', 'UV_WORKING_DIR', 'UV_WORKING_DIRECTORY']

const Entry = z.object({ inputs: z.string(), stdout: z.string() })
const Pyproject = z.object({
  project: z.object({ dynamic: z.array(z.string()).default([]) }).optional(),
  tool: z
    .object({
      uv: z.object({ workspace: z.object({ members: z.array(z.string()).default([]) }).prefault({}) }).prefault({})
    })
    .prefault({})
})

export class ExportCache {
  /** Undefined if uv has to be asked. */
  readonly stdout: string | undefined
  readonly #file: string
  readonly #inputs: string | undefined
  readonly #readInputs: () => Promise<string | undefined>

  private constructor(file: string, read: () => Promise<string | undefined>, inputs?: string, stdout?: string) {
    this.#file = file
    this.#readInputs = read
    this.#inputs = inputs
    this.stdout = stdout
  }

  /** @param paths those of the lock's packages and indexes on this machine */
  static async open(args: readonly string[], paths: readonly string[], run: UvRun): Promise<ExportCache> {
    const name = digestOfText(JSON.stringify([resolve(run.cwd), args]))
    const file = join(cacheFolder(run.env), 'swarm', 'uv-exports', `${name}.json`)
    const read = async (): Promise<string | undefined> => await digestOfInputs(paths, run).catch(() => undefined)
    const inputs = await read()
    const { data } = Entry.safeParse(await readJson(file).catch(() => undefined))
    return new ExportCache(file, read, inputs, data?.inputs === inputs ? data?.stdout : undefined)
  }

  /** Keeps nothing if a file was edited while uv ran. A cache that cannot be written only costs time. */
  async keep(stdout: string): Promise<void> {
    const inputs = this.#inputs
    if (this.stdout !== undefined || inputs === undefined || inputs !== (await this.#readInputs())) return
    await this.#write({ inputs, stdout }).catch(() => {})
  }

  async #write(entry: z.infer<typeof Entry>): Promise<void> {
    const dir = dirname(this.#file)
    await mkdir(dir, { recursive: true, mode: 0o700 })
    await replaceFile(this.#file, JSON.stringify(entry), { isDurable: false })
    for (const name of await readdir(dir))
      if (Date.now() - (await stat(join(dir, name))).mtimeMs > KEPT_MS) await rm(join(dir, name), { force: true })
  }
}

/** Undefined, or rejects, if not all inputs are known: a build backend can read any file, and so can a local index. */
async function digestOfInputs(paths: readonly string[], { cwd, env }: UvRun): Promise<string | undefined> {
  if (REDIRECTS.some((name) => env[name] !== undefined) || !paths.every(hasStaticMetadata)) return undefined
  const above = new Set([resolve(cwd), ...paths].flatMap(withParents))
  const dirs = new Set([...above, ...[...above].flatMap(membersOf)])
  const files = [...[...dirs].flatMap((dir) => PROJECT_FILES.map((name) => join(dir, name))), ...configFiles(cwd, env)]
  const contents = files.map((file) => [file, existsSync(file) ? digestOfText(readFileSync(file)) : null])
  const variables = Object.keys(env).flatMap((name) => (name.startsWith('UV_') ? `${name}=${env[name]}` : []))
  return digestOfText(JSON.stringify([contents, variables.sort(), await uvPrograms(env)]))
}

function hasStaticMetadata(dir: string): boolean {
  return pyprojectIn(dir)?.project?.dynamic.every((field) => field === 'version') === true
}

/** Also those that the lock lacks so far. */
function membersOf(dir: string): string[] {
  const patterns = pyprojectIn(dir)?.tool.uv.workspace.members ?? []
  // Unlike the wildcards of Node.js, uv's match hidden directories.
  const hidden = patterns.map((pattern) => pattern.replace(/(^|\/)(?=\*[^/]*$)/, '$1.'))
  return globSync([...patterns, ...hidden], { cwd: dir })
    .map((path) => resolve(dir, path))
    .sort()
}

function pyprojectIn(dir: string): z.infer<typeof Pyproject> | undefined {
  const file = join(dir, 'pyproject.toml')
  return existsSync(file) ? Pyproject.parse(parseToml(readFileSync(file, 'utf8'))) : undefined
}

function withParents(dir: string): string[] {
  return dirname(dir) === dir ? [dir] : [dir, ...withParents(dirname(dir))]
}

/** The user's and the system's settings. */
function configFiles(cwd: string, env: NodeJS.ProcessEnv): string[] {
  const user = env['XDG_CONFIG_HOME'] || join(homeFolder(env), '.config')
  const dirs = [user, ...(env['XDG_CONFIG_DIRS'] || '/etc/xdg').split(delimiter), '/etc']
  const named = env['UV_CONFIG_FILE'] ? [resolve(cwd, env['UV_CONFIG_FILE'])] : []
  return [...dirs.map((dir) => join(dir, 'uv', 'uv.toml')), ...named]
}

/** Changes when uv is installed, upgraded or removed. */
async function uvPrograms(env: NodeJS.ProcessEnv): Promise<unknown[]> {
  const managed = await findEnvironment()
  const dirs = [...(managed === undefined ? [] : [join(managed.path, 'bin')]), ...(env['PATH']?.split(delimiter) ?? [])]
  const programs = dirs.map((dir) => join(dir, 'uv')).filter(existsSync)
  return programs.map((path) => [path, statSync(path).ctimeMs])
}
