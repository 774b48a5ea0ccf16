/**
 * Where a job's processes start. With `--repository`, `/work` is the root of the repository, and they start below it.
 * With `--in-place`, they start at the project's own path, to which `/work` is a link.
 */
import { posix } from 'node:path'
import { pathToFileURL } from 'node:url'
import { pathProblem } from '../../files/archive/names.ts'
import { SandboxPaths } from './spec.ts'

type Variables = Readonly<Record<string, string>>

export const SUBDIR_VARIABLE = 'SWARM_SUBDIR'
/** The local path of `/work`. The provider sets it for a job that runs in place. */
export const PROJECT_VARIABLE = 'SWARM_PROJECT_DIR'

export function subdirOf(env: Variables): string {
  const path = env[SUBDIR_VARIABLE] ?? ''
  return pathProblem(path) === undefined ? path : ''
}

/** @param folder where they start without a subdirectory, which an image can change */
export function startDir(env: Variables, folder: string = SandboxPaths.work): string {
  const subdir = subdirOf(env)
  const project = env[PROJECT_VARIABLE]
  return subdir === '' ? (project ?? folder) : posix.join(project ?? SandboxPaths.work, subdir)
}

/** The home directory of the sandbox's user. */
export function homeDir(env: Variables): string {
  return (PROJECT_VARIABLE in env ? env['HOME'] : undefined) ?? SandboxPaths.ray
}

/** The requester turns a command's paths into the upload into `/work/…`. A job that runs in place gets them back. */
export function withProjectPaths(command: readonly string[], env: Variables): string[] {
  const project = env[PROJECT_VARIABLE] ?? SandboxPaths.work
  return command.map((word) => word.replace(/^\/work(?=\/|$)/, () => project))
}

/** Likewise for the URLs in requirements. The modules of an editable package name their files by that path. */
export function withProjectUrls(requirements: readonly string[], env: Variables): string[] {
  const project = pathToFileURL(env[PROJECT_VARIABLE] ?? SandboxPaths.work).href
  return requirements.map((line) => line.replace(/\bfile:\/\/\/work(?=\/|$)/, () => project))
}
