/** Starts a job's program in its image, the way `docker run` would. */
import { TEMPORARY_FOLDER } from '../../machine/privileged/names.ts'
import type { ExecSpec } from '../../machine/privileged/verbs.ts'
import { DRIVER_FOLDER } from '../../machine/privileged/image.ts'
import { isMapWorker, workerStart } from '../image/map-worker.ts'
import type { ImageSettings } from '../image/settings.ts'
import { SandboxPaths, serviceVariables } from '../sandbox/spec.ts'
import type { DriverOptions } from './driver.ts'
import { unlessImageHasHub } from '../sandbox/hub-variables.ts'
import { startDir } from '../sandbox/start-dir.ts'

/** The default PATH, for an image that sets none. */
const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
/** Contains the `sitecustomize` module that makes breakpoints interactive and forwards logged scalars. */
const HOOKS_DIR = `${SandboxPaths.swarm}/_swarm_hooks/image`

/**
 * Builds the environment of a program in the image. The job's variables (`env`) override the per-process ones (`own`),
 * which override the image's.
 */
function buildImageEnvironment(
  { variables, user, cudaCompat }: ImageSettings,
  { env, own = {} }: Pick<DriverOptions, 'env' | 'own'>,
  hasGpus: boolean
): Record<string, string> {
  const jobEnv = unlessImageHasHub(env, variables)
  const all = {
    PATH: DEFAULT_PATH,
    HOME: user.home,
    USER: user.name,
    LOGNAME: user.name,
    TMPDIR: TEMPORARY_FOLDER,
    ...variables,
    ...own,
    ...jobEnv
  }
  // Requesters set the job's PYTHONPATH to the project's `src`. That must not replace the image's own PYTHONPATH.
  const isSrc = env['PYTHONPATH'] === `${startDir(env)}/src`
  const pythonPathSuffix = [isSrc ? variables['PYTHONPATH'] : '', SandboxPaths.swarm, HOOKS_DIR]
    .filter(Boolean)
    .join(':')
  const extendPathVariable = (name: string, last: string, first?: string): Record<string, string> => ({
    [name]: [first, all[name as keyof typeof all], last].filter(Boolean).join(':')
  })
  return {
    ...all,
    ...extendPathVariable('PYTHONPATH', pythonPathSuffix),
    ...(hasGpus ? extendPathVariable('LD_LIBRARY_PATH', DRIVER_FOLDER, cudaCompat) : {}),
    ...serviceVariables('')
  }
}

/**
 * The environment of Ray's own processes in an image.
 * @param base their environment without an image
 */
export function imageRayEnvironment(
  image: ImageSettings,
  base: Record<string, string>,
  hasGpus: boolean
): Record<string, string> {
  return { ...base, ...buildImageEnvironment(image, { env: {} }, hasGpus) }
}

/** How to start a program in an image. */
export function imageProgram(
  image: ImageSettings,
  { argv, cwd, logFile, stderrFile, ...options }: DriverOptions,
  { hasGpus }: { hasGpus: boolean }
): ExecSpec {
  const start = isMapWorker(argv) ? workerStart(image, argv) : { argv: [...image.entrypoint, ...argv], env: {} }
  return {
    argv: start.argv,
    env: { ...buildImageEnvironment(image, options, hasGpus), ...start.env },
    cwd: cwd ?? startDir(options.env, image.folder),
    inImage: true,
    stdout: logFile,
    ...(stderrFile === undefined ? {} : { stderr: stderrFile })
  }
}
