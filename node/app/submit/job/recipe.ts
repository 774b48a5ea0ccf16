/** What is kept of the flags of `swarm run`, so that `swarm job again` can use them once more. */
import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { JobRecipe } from '../../../files/transfer/job-files.ts'
import { given } from '../../../core/given.ts'
import { parseTarget } from '../../../core/notify/target.ts'
import { ALL_FIELDS } from '../../../jobs/fields/parts.ts'
import { plain, shellWord } from '../../format/text.ts'
import { flagLabel } from './needs.ts'
import type { RunFlags, Submission } from './submission.ts'

/** Stands for a webhook that was left out. */
export const LOST_WEBHOOK = 'https://'

/** The flags as they can be typed. */
export function recipeText({ flags }: Pick<JobRecipe, 'flags'>): string {
  return Object.entries(flags)
    .flatMap(([name, value]) => [value].flat().map((each) => [flagLabel(name), each] as const))
    .filter(([, value]) => value !== LOST_WEBHOOK)
    .flatMap(([flag, value]) => (value === false ? [] : [value === true ? flag : `${flag} ${shellWord(plain(value))}`]))
    .join(' ')
}

/**
 * The flags with absolute paths, so that they mean the same in another folder. Of `--env K=V` nothing is kept, because V may
 * be secret. `--env K` takes its value from the shell, so it can be used again.
 */
export function recipeOf(flags: RunFlags, typed: string[], submission: Submission, jobFile?: string): JobRecipe {
  const kept = ALL_FIELDS.map(([name]) => {
    const value = flags[name]
    return [name, typeof value === 'number' ? String(value) : value]
  })
  const { source, image, requirements, output, data = [], notify } = submission
  const paths = {
    workingDir: 'dir' in source && source.dir !== '' ? source.dir : undefined,
    image,
    requirements,
    output: flags.output === undefined ? undefined : (submission.uploadTo?.url ?? output),
    data: data.map(({ name, path }) => (path === undefined ? name : `${name}=${path}`)),
    env: (flags.env ?? []).filter((pair) => !pair.includes('=')),
    // Addresses of webhooks often hold a secret.
    notify: notify?.map((how) => (parseTarget(how)?.type === 'webhook' ? LOST_WEBHOOK : how)),
    envFile: (flags.envFile ?? []).map((file) => resolve(file))
  }
  const command = typed[1] === 'run' ? typed : undefined
  const typedCommand = isDeepStrictEqual(typed, submission.command) ? undefined : typed
  return {
    flags: given({ ...Object.fromEntries(kept), ...given(paths) }) as JobRecipe['flags'],
    ...given({ jobFile, command, typedCommand })
  }
}
