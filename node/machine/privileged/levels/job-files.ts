/**
 * Checks the `host` folder in the data directory for leftover job files, to fulfil data deletion requests. A confined
 * node cannot see that folder, so its monitor runs these checks.
 */
import { statSync } from 'node:fs'
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { emptyTrash } from '../host/remove-folder.ts'
import { LEVELS } from '../isolation.ts'
import { NAME_PATTERN } from '../names.ts'
import { hasTrace } from '../process/traces.ts'

/** Unlike `existsSync`, this throws on errors such as EACCES. */
const isPresent = (path: string): boolean => statSync(path, { throwIfNoEntry: false }) !== undefined

export function stateDirs(hostDir: string): string[] {
  return Object.values(LEVELS).map(({ stateDir }) => join(hostDir, stateDir))
}

/** Whether a job has files left at any sandbox level. The `sandbox` setting may have changed since it ran. */
export function hasJobFiles(hostDir: string, name: unknown): boolean {
  if (typeof name !== 'string' || !NAME_PATTERN.test(name))
    throw new PrivilegedError('bad-argument', 'a job name is 10 lower-case hex characters')
  return stateDirs(hostDir).some((dir) => isPresent(join(dir, 'jobs', name)) || hasTrace(dir, name))
}

/** Syncs the deletions of all levels to disk. Resolves with false while files are still being removed. */
export async function syncDeletions(hostDir: string): Promise<boolean> {
  for (const dir of stateDirs(hostDir).filter(isPresent)) {
    const trash = join(dir, 'removed')
    if (isPresent(trash) && (await readdir(trash)).length > 0) {
      await emptyTrash(trash)
      return false
    }
    await using handle = await open(dir)
    await handle.sync()
  }
  return true
}
