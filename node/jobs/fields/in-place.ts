/** The rules for `--in-place`. */
import { localMountsProblem, type LocalMounts } from '../../machine/privileged/mounts/local-paths.ts'

export const IN_PLACE_ONLY_IN_JOBS = 'only a single job can run in place, since its result is applied to the project'

interface Job {
  inPlace?: boolean | undefined
  localPaths?: Required<LocalMounts> | undefined
  env: Readonly<Record<string, string>>
}

/** Why a job cannot run in place, and what to do. */
export function inPlaceProblem({ inPlace, localPaths, env }: Job): [problem: string, fix: string] | undefined {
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
