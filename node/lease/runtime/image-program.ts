/** How a job's program starts in its image, as `docker run` starts one. */
import type { ExecSpec } from '../../machine/privileged/verbs.ts'
import { DRIVER_FOLDER } from '../../machine/privileged/image.ts'
import { isMapWorker, workerStart } from '../image/map-worker.ts'
import type { ImageSettings } from '../image/settings.ts'
import { Inside, serviceVariables } from '../sandbox/spec.ts'
import type { DriverOptions } from './driver.ts'
import { unlessImageHasHub } from '../sandbox/hub-variables.ts'

/** Where programs are if an image does not say so. */
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
/** Has the `sitecustomize` that gives breakpoints a prompt and forwards logged scalars. */
const HOOKS = `${Inside.swarm}/_swarm_hooks/image`

/** Variables for every program in the image. Those of the job come before its own. */
function variablesOf(
  { variables, user, cudaCompat }: ImageSettings,
  { env, own = {} }: Pick<DriverOptions, 'env' | 'own'>,
  hasGpus: boolean
): Record<string, string> {
  const ofJob = unlessImageHasHub(env, variables)
  const all = { PATH, HOME: user.home, USER: user.name, LOGNAME: user.name, ...variables, ...own, ...ofJob }
  // Requesters add the project's `src` as a variable of the job, which must not replace the image's folders.
  const isSrc = env['PYTHONPATH'] === `${Inside.work}/src`
  const modules = [isSrc ? variables['PYTHONPATH'] : '', Inside.swarm, HOOKS].filter(Boolean).join(':')
  const joined = (name: string, last: string, first?: string): Record<string, string> => ({
    [name]: [first, all[name as keyof typeof all], last].filter(Boolean).join(':')
  })
  return {
    ...all,
    ...joined('PYTHONPATH', modules),
    ...(hasGpus ? joined('LD_LIBRARY_PATH', DRIVER_FOLDER, cudaCompat) : {}),
    ...serviceVariables('')
  }
}

/**
 * The variables of Ray's own processes in an image.
 * @param base those that they have without one
 */
export function imageRayEnvironment(
  image: ImageSettings,
  base: Record<string, string>,
  hasGpus: boolean
): Record<string, string> {
  return { ...base, ...variablesOf(image, { env: {} }, hasGpus) }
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
    env: { ...variablesOf(image, options, hasGpus), ...start.env },
    cwd: cwd ?? image.folder,
    inImage: true,
    stdout: logFile,
    ...(stderrFile === undefined ? {} : { stderr: stderrFile })
  }
}
