/** Whether a job runs in place: at the path of its project, with the home directory of its user. */
import { localMountsProblem, type LocalMounts } from '../../machine/privileged/mounts/local-paths.ts'

interface Job {
  inPlace?: boolean | undefined
  localPaths?: Required<LocalMounts> | undefined
  env?: Readonly<Record<string, string>> | undefined
}

/** Fills in the default. A job that cannot run in place, and did not ask for it, runs at `/work`. */
export function withInPlace<J extends Job>(job: J, setting: boolean): J & { inPlace: boolean; isDisplaced?: true } {
  if (job.inPlace !== undefined || !setting) return { ...job, inPlace: job.inPlace ?? false }
  const inPlace = inPlaceProblem({ ...job, inPlace: true }) === undefined
  return { ...job, inPlace, ...(!inPlace && job.localPaths !== undefined && { isDisplaced: true }) }
}

/** Why a job cannot run in place, and what to do. */
export function inPlaceProblem({ inPlace, localPaths, env = {} }: Job): [problem: string, fix: string] | undefined {
  if (inPlace !== true) return undefined
  if (localPaths === undefined)
    return ['--in-place: this job uploads no directory of yours', 'run it without --in-place']
  const problem = localMountsProblem(localPaths)
  if (problem !== undefined)
    return [
      `--in-place: ${problem}`,
      'keep the project in a directory like ~/project, or run it without --in-place, at /work'
    ]
  if ((env['HOME'] ?? localPaths.home) !== localPaths.home)
    return [`--in-place sets HOME to ${localPaths.home}, but the job sets it too`, 'remove HOME from its variables']
  return undefined
}
