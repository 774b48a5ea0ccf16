/** A job's recipe: the `swarm run` flags that are stored for `swarm job again`. */
import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { JobRecipe } from '../../../files/transfer/job-files.ts'
import { omitUndefined } from '../../../core/given.ts'
import { parseTarget } from '../../../core/notify/target.ts'
import { ALL_FIELDS } from '../../../jobs/fields/parts.ts'
import { plain, shellWord } from '../../format/text.ts'
import { requirementsFiles } from './extras.ts'
import { flagLabel, expandRange } from './needs.ts'
import type { RunFlags, Submission } from './submission.ts'

export interface RecipeOrigin {
  jobFile?: string | undefined
  /** The sources of variables that are not in the flags, so that a re-run can read them again. */
  variableSources?: Pick<RunFlags, 'env' | 'envFile'>
  /** Flags specific to the submitting command, which it needs to resume the job. `swarm run` does not have them. */
  ownFlags?: JobRecipe['flags']
}

/** Placeholder for a redacted webhook URL. */
export const REDACTED_WEBHOOK = 'https://'

export function isFinetune({ typedCommand }: Pick<JobRecipe, 'typedCommand'>): boolean {
  return typedCommand?.slice(0, 2).join(' ') === 'swarm finetune'
}

/** Formats the flags as a command line. */
export function recipeText({ flags }: Pick<JobRecipe, 'flags'>): string {
  return Object.entries(flags)
    .flatMap(([name, value]) => [value].flat().map((each) => [flagLabel(name), each] as const))
    .filter(([, value]) => value !== REDACTED_WEBHOOK)
    .flatMap(([flag, value]) => (value === false ? [] : [value === true ? flag : `${flag} ${shellWord(plain(value))}`]))
    .join(' ')
}

/**
 * Makes paths absolute, so that the flags work from any directory. `--env K=V` is not stored, because V may be secret.
 * `--env K` is, since it takes its value from the shell.
 */
export function recipeOf(
  flags: RunFlags,
  originalCommand: string[],
  submission: Submission,
  { jobFile, variableSources = {}, ownFlags }: RecipeOrigin = {}
): JobRecipe {
  const expanded = expandRange(flags)
  const flagEntries = ALL_FIELDS.map(([name]) => {
    const value = expanded[name]
    return [name, typeof value === 'number' ? String(value) : value]
  })
  const { source, image, requirements, output, data = [], notify } = submission
  const paths = {
    workingDir: 'dir' in source && source.dir !== '' ? source.dir : originalCommand.length > 0 ? 'none' : undefined,
    image,
    requirements: Array.isArray(flags.requirements) && requirements ? requirementsFiles(submission) : requirements,
    output: flags.output === undefined ? undefined : (submission.uploadTo?.url ?? output),
    data: data.map(({ name, path, convertedFrom }) => (path === undefined ? name : `${name}=${convertedFrom ?? path}`)),
    env: withEarlier(variableSources.env, flags.env).filter((pair) => !pair.includes('=')),
    // Webhook URLs often contain a secret.
    notify: notify?.map((target) => (parseTarget(target)?.type === 'webhook' ? REDACTED_WEBHOOK : target)),
    envFile: withEarlier(
      variableSources.envFile,
      flags.envFile?.map((file) => resolve(file))
    )
  }
  const command = originalCommand[1] === 'run' ? originalCommand : undefined
  const typedCommand = isDeepStrictEqual(originalCommand, submission.command) ? undefined : originalCommand
  return {
    flags: omitUndefined({
      ...Object.fromEntries(flagEntries),
      ...omitUndefined(paths),
      ...ownFlags
    }) as JobRecipe['flags'],
    ...omitUndefined({ jobFile, command, typedCommand }),
    without: [...new Set('dir' in source ? source.without : [])]
  }
}

/** Merges two lists. A repeated value moves to the end, where it takes precedence. */
function withEarlier(earlier: readonly string[] = [], current: readonly string[] = []): string[] {
  return [...earlier.filter((each) => !current.includes(each)), ...current]
}
