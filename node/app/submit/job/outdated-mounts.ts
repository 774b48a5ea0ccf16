/** A converted job file and a repeated job list the links, empty directories and executables of an earlier day. */
import { isPlace } from '../../../files/data/address.ts'
import { outdatedInMount } from '../../../files/data/mounted.ts'
import { UsageError } from '../../command/errors.ts'
import type { Submission } from './submission.ts'

const NEXT = 'run the task file itself, or convert it again'

/** @throws UsageError for links, which would take the place of other files */
export function mountWarnings({ data = [], command }: Pick<Submission, 'data' | 'command'>): string[] {
  return data.flatMap(({ name, path = '' }) => {
    const outdated = isPlace(path) ? outdatedInMount(name, path, command) : undefined
    if (outdated === undefined) return []
    const changed = `in the mount ${path} have changed since its task was converted`
    if (outdated === 'links') throw new UsageError(`the symlinks ${changed}`, NEXT)
    return `the empty directories or executables ${changed}, and the job gets the earlier ones: ${NEXT}`
  })
}
