/** Explains why a job lacked a file, by looking for it on this machine. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { isCredentialFile } from '../../files/archive/credential-files.ts'
import { TrackedFiles } from '../../files/archive/git-repository.ts'
import { readRules, ruleText } from '../../files/archive/ignore-files.ts'
import { linkEscapes } from '../../files/archive/include/links.ts'
import { containsHome, projectRoot } from '../../files/archive/upload-root.ts'
import { SandboxPaths } from '../../lease/sandbox/spec.ts'
import { pathBelow } from '../../lease/sandbox/variable-paths.ts'
import { shellWord } from '../format/text.ts'

const MISSING_FILE_ERROR =
  /no such file|NotFound|not found|(?:not|n't) exist|(?:not|n't|unable to) (?:open|find)|non-existent|not a (?:directory|file)|read-only file system|permission denied/i
const PATHS = /(?<!\w)'([^']+)'|"([^"]+)"|([^\s'":,()=]*[/.][^\s'":,()]*[\w/])/g
/** Files of the operating system come from packages, not from datasets. */
const SYSTEM_PATH = /^\/(?:usr|bin|sbin|lib|lib64|etc|proc|sys|dev)(?:\/|$)/
/** Matches the root directory of a process sandbox, which prefixes the paths in a job's errors. See `rootOf`. */
const SANDBOX_ROOT = /^[\w./-]*\/swarm-[0-9a-f]{10}(?=\/(?:work|ray)\/)/

export interface LocalFiles {
  /** The working directory. */
  dir: string
  /** The job's `--repository` and `--include`. */
  hasRepository?: boolean
  /** Whether the job ran in place. */
  hadLocalPaths?: boolean
  included?: readonly string[]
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

async function adviceFor(errorPath: string, local: LocalFiles): Promise<string | undefined> {
  const { dir, datasets, earlier, hasRepository } = local
  if (
    /\$\{?SWARM_/.test(errorPath) ||
    datasets.some((name) => `${errorPath}/`.startsWith(`/${name}/`) && !existsSync(errorPath))
  )
    return "only a shell in the job can expand $SWARM_DATA and $SWARM_OUTPUT: put the whole command in single quotes, as in `-- 'python train.py $SWARM_DATA/NAME'`"
  const root = projectRoot(dir)
  const path = localPath(errorPath.replace(SANDBOX_ROOT, ''), dir, hasRepository === true ? root : dir)
  const relativePath = relative(dir, path)
  if (pathBelow(root, path) === undefined)
    return isDatasetCandidate(path)
      ? `${path} is outside the working directory, so it was not uploaded: ${datasetAdvice(path)}`
      : undefined
  if (local.hadLocalPaths !== true && isAbsolute(errorPath) && path === resolve(errorPath) && dir !== SandboxPaths.work)
    return `${errorPath} is a path of this machine, and the job runs in ${SandboxPaths.work}: use \`${relativePath || '.'}\``
  if (existsSync(path)) return await unsentFileAdvice(path, root, local)
  return pathBelow(dir, path) === undefined ? undefined : applyAdvice(relativePath, earlier)
}

/**
 * Maps a path in the job's sandbox to its local equivalent. In the sandbox, `work` is the uploaded directory and `ray`
 * is the home directory.
 */
function localPath(errorPath: string, dir: string, uploaded: string): string {
  if (errorPath.startsWith(`${uploaded}/`)) return resolve(errorPath)
  if (errorPath.startsWith(`${SandboxPaths.work}/`)) return join(uploaded, errorPath.slice(SandboxPaths.work.length))
  if (errorPath.startsWith(`${SandboxPaths.ray}/`)) return join(homedir(), errorPath.slice(SandboxPaths.ray.length))
  return resolve(dir, errorPath)
}

/** A program that cannot create a directory names the first parent that it lacks, such as `/home`. */
function isDatasetCandidate(path: string): boolean {
  return existsSync(path) && !SYSTEM_PATH.test(path) && !containsHome(realpathSync(path), process.env)
}

function datasetAdvice(path: string): string {
  return `add \`--data ${shellWord(`input=${path}`)}\`, and read it from \`$SWARM_DATA/input\``
}

async function unsentFileAdvice(path: string, root: string, local: LocalFiles): Promise<string | undefined> {
  const { dir, hasRepository = false, included = [] } = local
  if (containsHome(realpathSync(path), process.env)) return undefined
  const shown = relative(dir, path)
  const isAbove = pathBelow(dir, path) === undefined
  const uploaded = hasRepository || isAbove ? root : dir
  const inner = pathBelow(uploaded, path) ?? ''
  const isFile = statSync(path).isFile()
  if (isFile && (await isCredentialFile(path)))
    return `${shown} holds credentials, so it was not uploaded: use \`--env-file\`, or add the line \`!/${inner}\` to .swarmignore`
  if (inner.split('/').includes('.git')) return hasRepository ? undefined : 'the job has no `.git`: add `--repository`'
  const exclusion = await exclusionOf(uploaded, inner, isFile)
  const needsRepository = isAbove && !hasRepository
  if (exclusion === undefined && pathBelow(realpathSync(uploaded), realpathSync(path)) === undefined)
    return await outerLinkAdvice(uploaded, inner, local, needsRepository)
  if (exclusion === undefined)
    return needsRepository
      ? `${shown} is above the working directory, so it was not uploaded: add \`--repository\``
      : undefined
  const reason = `${shown} was not uploaded, because ${exclusion.gitRule ?? '.swarmignore'} excludes it`
  if (exclusion.gitRule === undefined) return `${reason}: remove that line, or ${datasetAdvice(path)}`
  if (included.some((each) => pathBelow(resolve(dir, each), path) !== undefined)) return undefined
  // Suggest the whole directory: a program that needs train.bin may silently use a default if meta.pkl next to it is
  // missing.
  const wanted = isFile && pathBelow(dirname(path), dir) === undefined ? dirname(shown) : shown
  return `${reason}: add \`${needsRepository ? '--repository ' : ''}--include ${shellWord(wanted)}\``
}

/** Names the link through which a path leaves the upload. */
async function outerLinkAdvice(
  uploaded: string,
  inner: string,
  { dir, included = [] }: LocalFiles,
  needsRepository: boolean
): Promise<string | undefined> {
  let link = ''
  for (const name of inner.split('/')) {
    link = join(link, name)
    if (await linkEscapes(uploaded, link)) break
  }
  const path = join(uploaded, link)
  const isIncluded = included.some((each) => pathBelow(resolve(dir, each), path) !== undefined)
  if (isIncluded || containsHome(realpathSync(path), process.env)) return undefined
  const shown = relative(dir, path)
  return `${shown} is a link that leads out of the upload: add \`${needsRepository ? '--repository ' : ''}--include ${shellWord(shown)}\``
}

/** Undefined if the path is uploaded. Without `gitRule`, .swarmignore excludes it. */
async function exclusionOf(dir: string, inner: string, isFile: boolean): Promise<{ gitRule?: string } | undefined> {
  const tracked = new TrackedFiles(realpathSync(dir))
  let exclusion: { gitRule: string } | undefined
  let rules = await readRules(dir)
  let path = ''
  for (const name of inner === '.' ? [] : inner.split('/')) {
    path = join(path, name)
    const isFolder = path !== inner || !isFile
    if (rules.ignores(name, isFolder, false)) return {}
    const rule = rules.gitRule(name, isFolder)
    const isGitIgnored = rule !== undefined && !(isFile && (await tracked.has(inner)))
    if (isGitIgnored && rules.ignores(name, isFolder, true)) exclusion ??= { gitRule: ruleText(rule) }
    rules = await readRules(join(dir, path), { rules, name })
  }
  return exclusion
}

function applyAdvice(relativePath: string, earlier: LocalFiles['earlier']): string | undefined {
  const hasFile = (output: string): boolean =>
    existsSync(output) && readdirSync(output).some((provider) => existsSync(join(output, provider, relativePath)))
  const job = earlier.find(({ output }) => hasFile(output))?.job
  if (job === undefined) return undefined
  return `${relativePath} is a result of an earlier job, and not in the working directory: run \`swarm job apply ${job}\` first`
}
