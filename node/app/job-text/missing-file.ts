/** Explains why a job lacked a file, by looking for it on this machine. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { isCredentialFile } from '../../files/archive/credential-files.ts'
import { TrackedFiles } from '../../files/archive/git-repository.ts'
import { readRules, ruleText } from '../../files/archive/ignore-files.ts'
import { SandboxPaths } from '../../lease/sandbox/spec.ts'
import { shellWord } from '../format/text.ts'

const MISSING_FILE_ERROR =
  /no such file|NotFound|not found|(?:not|n't) exist|(?:not|n't|unable to) (?:open|find)|non-existent|not a (?:directory|file)|read-only file system|permission denied/i
const PATHS = /(?<!\w)'([^']+)'|"([^"]+)"|([^\s'":,()=]*[/.][^\s'":,()]*[\w/])/g
/** Files of the operating system come from packages, not from datasets. */
const SYSTEM_PATH = /^\/(?:usr|bin|sbin|lib|lib64|etc|proc|sys|dev)(?:\/|$)/
/** Matches the root directory of a process sandbox, which prefixes the paths in a job's errors. See `rootOf`. */
const SANDBOX_ROOT = /^[\w./-]*\/swarm-[0-9a-f]{10}(?=\/(?:work|ray)\/)/
/** The default upload limit of providers. */
const MAX_UPLOAD_BYTES = 512 * 2 ** 20

export interface LocalFiles {
  /** The working directory. */
  dir: string
  /** The names of the job's datasets. */
  datasets: readonly string[]
  /** Recent jobs that succeeded, the newest first. */
  earlier: ReadonlyArray<{ job: string; output: string }>
}

/** Undefined unless the error names a file whose absence can be explained. */
export async function missingFileAdvice(error: string, local: LocalFiles): Promise<string | undefined> {
  if (!MISSING_FILE_ERROR.test(error)) return undefined
  for (const [, single, double, bare] of error.matchAll(PATHS)) {
    const advice = await adviceFor(single ?? double ?? bare ?? '', local)
    if (advice !== undefined) return advice
  }
  return undefined
}

async function adviceFor(errorPath: string, { dir, datasets, earlier }: LocalFiles): Promise<string | undefined> {
  if (
    /\$\{?SWARM_/.test(errorPath) ||
    datasets.some((name) => `${errorPath}/`.startsWith(`/${name}/`) && !existsSync(errorPath))
  )
    return "only a shell in the job can expand $SWARM_DATA and $SWARM_OUTPUT: put the whole command in single quotes, as in `-- 'python train.py $SWARM_DATA/NAME'`"
  const path = localPath(errorPath.replace(SANDBOX_ROOT, ''), dir)
  const relativePath = relative(dir, path)
  if (/^\.\.(\/|$)/.test(relativePath))
    return existsSync(path) && !SYSTEM_PATH.test(path)
      ? `${path} is outside the working directory, so it was not uploaded: ${datasetAdvice(path)}`
      : undefined
  if (isAbsolute(errorPath) && path === resolve(errorPath) && dir !== SandboxPaths.work)
    return `${errorPath} is a path of this machine, and the job runs in ${SandboxPaths.work}: use \`${relativePath || '.'}\``
  return existsSync(path) ? await ignoredFileAdvice(dir, relativePath) : earlierResultAdvice(relativePath, earlier)
}

/**
 * Maps a path in the job's sandbox to its local equivalent. In the sandbox, `work` is the working directory and `ray`
 * is the home directory.
 */
function localPath(errorPath: string, dir: string): string {
  if (errorPath.startsWith(`${dir}/`)) return resolve(errorPath)
  if (errorPath.startsWith(`${SandboxPaths.work}/`)) return join(dir, errorPath.slice(SandboxPaths.work.length))
  if (errorPath.startsWith(`${SandboxPaths.ray}/`)) return join(homedir(), errorPath.slice(SandboxPaths.ray.length))
  return resolve(dir, errorPath)
}

function datasetAdvice(path: string): string {
  return `add \`--data ${shellWord(`input=${path}`)}\`, and read it from \`$SWARM_DATA/input\``
}

async function ignoredFileAdvice(dir: string, relativePath: string): Promise<string | undefined> {
  const info = statSync(join(dir, relativePath))
  if (info.isFile() && (await isCredentialFile(join(dir, relativePath))))
    return `${relativePath} holds credentials, so it was not uploaded: use \`--env-file\`, or add the line \`!/${relativePath}\` to .swarmignore`
  const tracked = new TrackedFiles(realpathSync(dir))
  let source: string | undefined
  const ignored: string[] = []
  let rules = await readRules(dir)
  let path = ''
  for (const name of relativePath.split('/')) {
    if (name === '' || name === '.git') return undefined
    path = join(path, name)
    const isFolder = path !== relativePath || info.isDirectory()
    const rule = rules.gitRule(name, isFolder)
    const isGitIgnored = rule !== undefined && !(info.isFile() && (await tracked.exempts(relativePath, rule)))
    if (rules.ignores(name, isFolder, isGitIgnored)) {
      ignored.push(path)
      source ??= isGitIgnored && !rules.ignores(name, isFolder, false) ? ruleText(rule) : '.swarmignore'
    }
    rules = await readRules(join(dir, path), { rules, name })
  }
  if (ignored.length === 0) return undefined
  const reason = `${relativePath} was not uploaded, because ${source} excludes it`
  if (info.size > MAX_UPLOAD_BYTES)
    return `${reason}, and it is too large for an upload: ${datasetAdvice(join(dir, relativePath))}`
  // Suggest the whole directory: a program that needs train.bin may silently use a default if meta.pkl next to it is
  // missing.
  const folder = info.isFile() ? dirname(relativePath) : relativePath
  const patterns =
    folder === '.' ? ignored : [...ignored.filter((each) => each.length <= folder.length), `${folder}/**`]
  const lines = patterns.map((pattern) => `\`!/${pattern}\``).join(' and ')
  return `${reason}: add ${lines} to .swarmignore. If other files were left out, check them too: a program may skip one without an error`
}

function earlierResultAdvice(relativePath: string, earlier: LocalFiles['earlier']): string | undefined {
  const hasFile = (output: string): boolean =>
    existsSync(output) && readdirSync(output).some((provider) => existsSync(join(output, provider, relativePath)))
  const job = earlier.find(({ output }) => hasFile(output))?.job
  if (job === undefined) return undefined
  const copy = `cp -r --no-preserve=mode $SWARM_DATA/earlier/${shellWord(relativePath.split('/')[0] ?? '')} .`
  return `${relativePath} is a result of an earlier job, and not in the working directory: add \`--data earlier=job:${job} --setup ${shellWord(copy)}\``
}
