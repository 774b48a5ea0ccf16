/**
 * Guesses whether a job uses Ray. If it misses a use, providers start Ray on demand, so a wrong guess costs only time.
 * This runs in the node for every job, so it reads far less than `programNeeds` does.
 */
import { dirname, join } from 'node:path'
import { uploadRoot } from '../files/archive/upload-root.ts'
import { readCommand, shellTextOf } from '../files/project/command.ts'
import { MAX_CODE_BYTES, readCode } from '../files/project/listing.ts'
import type { JobSubmission } from './job.ts'
import { type JobSize, mayBeMultiNode } from './fields/size.ts'

const MAX_PATHS = 200

/** Matches a mention of Ray, but not `ray/`: `/ray/output` is only a path in the sandbox. */
const RAY_MENTION = /\bray\b(?!\/)|\bRAY_|\bswarm\.(train|tune)\b/
const PYTHON_LAUNCHER = /^(python3?|torchrun|accelerate|deepspeed)$/
const SCRIPT_PATH = /\b[\w./-]{1,200}\.(?:py|sh)\b/g
/** As in `import a.b`, `from a.b import c`, `python -m a.b` and `serve run a.b:app`. */
const MODULE_REFERENCE = /(?:\bimport|\bfrom|-m|\brun) +\.?(\w[\w.]{0,200})/g

type Job = Pick<
  JobSubmission,
  'command' | 'env' | 'source' | 'origin' | 'repository' | 'setup' | 'packages' | 'requirementsText'
>

/**
 * Whether Ray is mentioned in the job's command, environment variables or packages, or in the first files that the
 * command runs or imports.
 */
export async function mentionsRay(job: Job): Promise<boolean> {
  return job.packages?.conda?.usesRay === true || (await mentions(job, RAY_MENTION))
}

/** The job's working directory on this machine, or ''. */
export function localDirOf({
  source,
  origin,
  repository
}: Pick<JobSubmission, 'source' | 'origin' | 'repository'>): string {
  if ('dir' in source) return source.dir
  const root = origin?.dirs?.[0]
  return root === undefined ? '' : join(root, repository?.subdir ?? '')
}

/** Like `mentionsRay`, for any pattern. */
export async function mentions(job: Job, pattern: RegExp): Promise<boolean> {
  const { command, env, setup = '', packages, requirementsText } = job
  const dir = localDirOf(job)
  const readings = [command, ['sh', '-c', setup]].map((each) => readCommand(each, dir, uploadRoot(dir, job)))
  const shellText = readings.map(shellTextOf).join('\n')
  if (pattern.test([shellText, ...Object.keys(env), packages?.text, requirementsText].join('\n'))) return true
  if (dir === '') return false
  const programs = readings.flatMap((reading) => [...reading.programs])
  return filesMention(
    pattern,
    dir,
    new Set([...programs, ...referencedFiles(shellText).map((name) => join(dir, name))])
  )
}

/**
 * Whether a job may have a Ray client that cannot start Ray on demand. On several providers only the job's Python can,
 * so only Python ranks begin without Ray there. A program that runs once needs Ray to reach the other providers.
 */
export function needsRayAtOnce(
  command: readonly string[],
  needs: JobSize & { perNode?: boolean | undefined }
): boolean {
  const isPython = PYTHON_LAUNCHER.test(command[0] ?? '')
  return mayBeMultiNode(needs) && !(isPython && needs.perNode === true)
}

function filesMention(pattern: RegExp, dir: string, paths: Set<string>): boolean {
  let bytesLeft = MAX_CODE_BYTES
  let pathsLeft = MAX_PATHS
  // The set grows during the loop.
  for (const path of paths) {
    if (pathsLeft-- === 0) break
    const text = readCode(path, bytesLeft)
    if (pattern.test(text)) return true
    bytesLeft -= text.length
    for (const name of referencedFiles(text).slice(0, MAX_PATHS))
      paths.add(join(dirname(path), name)).add(join(dir, name))
  }
  return false
}

/** The files that a command or script may run or import. */
function referencedFiles(text: string): string[] {
  const modules = [...text.matchAll(MODULE_REFERENCE)].map(([, name = '']) => name.replaceAll('.', '/'))
  return [...(text.match(SCRIPT_PATH) ?? []), ...modules.flatMap((module) => [`${module}.py`, `${module}/__init__.py`])]
}
