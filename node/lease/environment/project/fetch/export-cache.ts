/**
 * Caches the output of `uv export` for an up-to-date lock, until one of uv's inputs changes. Inputs are compared by
 * content, not by modification time.
 */
import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { delimiter, join, resolve } from 'node:path'
import * as z from 'zod'
import { CacheEntry } from '../../../../core/cache-entry.ts'
import { withParents } from '../../../../core/disk/folder.ts'
import { homeFolder } from '../../../../core/disk/user-folders.ts'
import { findEnvironment } from '../../environment.ts'
import { digestOfText } from '../../layer-names.ts'
import type { UvRun } from './local-uv.ts'
import { parseToml } from '../../toml.ts'

/** uv reads these in a project's directory, and in those above it. */
const PROJECT_FILES = ['pyproject.toml', 'uv.toml', 'uv.lock']
/** These variables make uv use another project or working directory, so they disable the cache. */
const REDIRECT_VARIABLES = ['UV_PROJECT', 'UV_WORKING_DIR', 'UV_WORKING_DIRECTORY']

const Entry = z.object({ inputs: z.string(), stdout: z.string() })
const Pyproject = z.object({
  project: z.object({ dynamic: z.array(z.string()).default([]) }).optional(),
  tool: z
    .object({
      uv: z.object({ workspace: z.object({ members: z.array(z.string()).default([]) }).prefault({}) }).prefault({})
    })
    .prefault({})
})

export interface ExportCache {
  /** The cached output, or undefined on a cache miss. */
  stdout: string | undefined
  /** Stores the output, unless an input was edited while uv ran. */
  keep: (stdout: string) => Promise<void>
}

/** @param paths the local paths of the lock's packages and indexes */
export async function openExportCache(
  args: readonly string[],
  paths: readonly string[],
  run: UvRun
): Promise<ExportCache> {
  const entry = new CacheEntry('uv-exports', [resolve(run.cwd), args], Entry, run.env)
  const readInputs = async (): Promise<string | undefined> => await digestOfInputs(paths, run).catch(() => undefined)
  const [inputs, stored] = await Promise.all([readInputs(), entry.read()])
  const cached = stored?.inputs === inputs ? stored?.stdout : undefined
  const keep = async (stdout: string): Promise<void> => {
    if (cached === undefined && inputs !== undefined && inputs === (await readInputs()))
      await entry.write({ inputs, stdout })
  }
  return { stdout: cached, keep }
}

/**
 * Returns undefined, or rejects, if the inputs cannot all be determined: a build backend can read any file, and a local
 * index can refer to any file.
 */
async function digestOfInputs(paths: readonly string[], { cwd, env }: UvRun): Promise<string | undefined> {
  if (REDIRECT_VARIABLES.some((name) => env[name] !== undefined) || !paths.every(hasStaticMetadata)) return undefined
  const ancestorDirs = new Set([resolve(cwd), ...paths].flatMap(withParents))
  const dirs = new Set([...ancestorDirs, ...[...ancestorDirs].flatMap(membersOf)])
  const files = [...[...dirs].flatMap((dir) => PROJECT_FILES.map((name) => join(dir, name))), ...configFiles(cwd, env)]
  const contents = files.map((file) => [file, existsSync(file) ? digestOfText(readFileSync(file)) : null])
  const variables = Object.keys(env).flatMap((name) => (name.startsWith('UV_') ? `${name}=${env[name]}` : []))
  return digestOfText(JSON.stringify([contents, variables.sort(), await uvFingerprint(env)]))
}

function hasStaticMetadata(dir: string): boolean {
  return pyprojectIn(dir)?.project?.dynamic.every((field) => field === 'version') === true
}

/** A workspace's member directories, including those that are not in the lock yet. */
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

/** The paths of uv's user and system config files. */
function configFiles(cwd: string, env: NodeJS.ProcessEnv): string[] {
  const user = env['XDG_CONFIG_HOME'] || join(homeFolder(env), '.config')
  const dirs = [user, ...(env['XDG_CONFIG_DIRS'] || '/etc/xdg').split(delimiter), '/etc']
  const explicitConfig = env['UV_CONFIG_FILE'] ? [resolve(cwd, env['UV_CONFIG_FILE'])] : []
  return [...dirs.map((dir) => join(dir, 'uv', 'uv.toml')), ...explicitConfig]
}

/** A fingerprint of the uv executables, which changes when uv is installed, upgraded or removed. */
async function uvFingerprint(env: NodeJS.ProcessEnv): Promise<unknown[]> {
  const managed = await findEnvironment()
  const dirs = [...(managed === undefined ? [] : [join(managed.path, 'bin')]), ...(env['PATH']?.split(delimiter) ?? [])]
  const programs = dirs.map((dir) => join(dir, 'uv')).filter(existsSync)
  return programs.map((path) => [path, statSync(path).ctimeMs])
}
