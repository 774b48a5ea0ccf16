/** `--repository`: the upload begins at the root of the git repository, and the job starts in a subdirectory of it. */
import { existsSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { repositoryOf } from './git-repository.ts'

export interface Repository {
  /** The working directory, relative to the root. Empty at the root. */
  subdir: string
  /** Absent before the first commit. `object` is the commit object in base64, and `branch` is empty if HEAD is detached. */
  head?: { commit: string; branch: string; object: string } | undefined
  /** `--git-history` */
  hasHistory?: boolean | undefined
  /** The file with the `GitState`. Without one, the job gets only the commit. */
  stateFile?: string | undefined
  /** The file with the `GitHistory`. Without one, the job's repository is a clone of depth 1. */
  historyFile?: string | undefined
  /** Why the client could not read that state. */
  problem?: string | undefined
}

/** Homes of other users count too, because sudo changes $HOME. */
const USUAL_HOMES = /^\/(root|((var\/)?home|Users)(\/[^/]+)?)?$/

/**
 * The root of the repository that contains `dir`, with symlinks resolved. It is `dir` itself if there is none, or if
 * the root is a home directory or above one.
 */
export function projectRoot(dir: string, env: NodeJS.ProcessEnv = process.env): string {
  const realDir = realpathSync(dir)
  const root = repositoryOf(realDir)
  return root === undefined || root === realDir || containsHome(root, env) ? dir : root
}

/** Whether a real path is a home directory or above one. */
export function containsHome(root: string, env: NodeJS.ProcessEnv): boolean {
  if (USUAL_HOMES.test(root)) return true
  const homes = [env['HOME'] ?? '', env['SUDO_HOME'] ?? '', homedir()].filter((home) => existsSync(home))
  return homes.some((home) => `${realpathSync(home)}/`.startsWith(join(root, '/')))
}

/** The directory that becomes `/work`, for a job with this working directory. */
export function uploadRoot(dir: string, { repository }: { repository?: Repository | undefined }): string {
  const subdir = repository?.subdir ?? ''
  return dir === '' || subdir === '' ? dir : join(dir, ...subdir.split('/').map(() => '..'))
}
