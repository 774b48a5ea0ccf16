/**
 * Detects stale mounts. A converted job file or a re-run lists a mount's symlinks, empty directories and executables as
 * they were at conversion time.
 */
import { isLocalDataPath } from '../../../files/data/address.ts'
import { outdatedInMount } from '../../../files/data/mounted.ts'
import { UsageError } from '../../command/errors.ts'
import type { Submission } from './submission.ts'

const RECONVERT_HINT = 'run the task file itself, or convert it again'

/** @throws UsageError if the symlinks have changed, since stale ones would shadow other files */
export function mountWarnings({ data = [], command }: Pick<Submission, 'data' | 'command'>): string[] {
  return data.flatMap(({ name, path = '' }) => {
    const outdated = isLocalDataPath(path) ? outdatedInMount(name, path, command) : undefined
    if (outdated === undefined) return []
    const changed = `in the mount ${path} have changed since its task was converted`
    if (outdated === 'links') throw new UsageError(`the symlinks ${changed}`, RECONVERT_HINT)
    return `the empty directories or executables ${changed}, and the job gets the earlier ones: ${RECONVERT_HINT}`
  })
}
