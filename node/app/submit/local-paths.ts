/** Reads where a job's upload and the user's home directory lie on this machine, and her login. */
import { existsSync, realpathSync } from 'node:fs'
import { homedir, userInfo } from 'node:os'
import { resolve } from 'node:path'
import { CODE_FOLDER } from '../../core/installation.ts'
import { type Repository, uploadRoot } from '../../files/archive/upload-root.ts'
import type { LocalPaths } from '../../jobs/job.ts'
import { LOGIN } from '../../machine/privileged/mounts/local-paths.ts'

/**
 * Links are resolved, since `getcwd` resolves them too. Undefined if the job uploads no directory of the user's.
 * @param dir the working directory, or ''
 */
export function localPathsOf(
  dir: string,
  job: { repository?: Repository | undefined },
  env: NodeJS.ProcessEnv
): LocalPaths | undefined {
  // Engines and fine-tunings run one of Swarm's own directories.
  if (dir === '' || dir.startsWith(`${CODE_FOLDER}/node/`)) return undefined
  return { project: uploadRoot(realPath(dir), job), home: realPath(env['HOME'] || homedir()) }
}

/** Looks where Python's `getpass.getuser` does. Empty if no sandbox can have the name. */
export function loginOf(env: NodeJS.ProcessEnv): { login?: string } {
  try {
    const login = env['LOGNAME'] || env['USER'] || userInfo().username
    return LOGIN.test(login) ? { login } : {}
  } catch {
    // In a container, the uid may have no name.
    return {}
  }
}

function realPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolve(path)
}
