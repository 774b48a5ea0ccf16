/** Warns about a dataset that is a home directory, or contains one. */
import { existsSync, realpathSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { shownName } from '../../files/archive/byte-names.ts'
import { containsHome } from '../../files/archive/upload-root.ts'
import type { Submission } from './job/submission.ts'

export function homeWarnings({ data = [] }: Pick<Submission, 'data'>, env: NodeJS.ProcessEnv): string[] {
  return data
    .filter(({ path = '' }) => isAbsolute(path) && existsSync(path) && containsHome(realpathSync(path), env))
    .map(
      ({ name, path = '' }) =>
        `the dataset ${name} (${shownName(path)}) is a home directory, or contains one, and providers can read the private files in it; name only the directory with the data`
    )
}
