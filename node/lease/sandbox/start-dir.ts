/** Where a job's processes start. With `--repository`, `/work` is the root of the repository, and they start below it. */
import { posix } from 'node:path'
import { pathProblem } from '../../files/archive/names.ts'
import { SandboxPaths } from './spec.ts'

type Variables = Readonly<Record<string, string>>

export const SUBDIR_VARIABLE = 'SWARM_SUBDIR'

export function subdirOf(env: Variables): string {
  const path = env[SUBDIR_VARIABLE] ?? ''
  return pathProblem(path) === undefined ? path : ''
}

/** @param folder where they start without a subdirectory, which an image can change */
export function startDir(env: Variables, folder: string = SandboxPaths.work): string {
  const subdir = subdirOf(env)
  return subdir === '' ? folder : posix.join(SandboxPaths.work, subdir)
}
