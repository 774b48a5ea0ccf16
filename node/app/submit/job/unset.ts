/** `--unset FIELD`, which removes a field of a file or of an earlier job. Flags for that field still apply. */
import { InvalidArgumentError, Option } from 'commander'
import { ALL_FIELDS } from '../../../jobs/fields/parts.ts'
import type { EarlierSubmission } from '../../../jobs/job.ts'
import { UsageError } from '../../command/errors.ts'
import { flagLabel } from './needs.ts'

export interface UnsetFlag {
  /** The fields to remove, by flag name, such as `maxTime`. */
  unset?: string[]
}

/** Env files that are no longer read, but must still be excluded from the upload. */
export interface UnreadFiles {
  unreadEnvFiles?: string[]
}

/**
 * @param fields the fields that the command can unset
 * @param origin where those fields come from, for the help text
 */
export function unsetOption(fields: readonly string[], origin: string): Option {
  const parseField = (word: string): string => {
    const field = fields.find((name) =>
      [name, nameInFiles(name), flagLabel(name)].some((it) => it === word || it === `--${word}`)
    )
    if (field !== undefined) return field
    throw new InvalidArgumentError(`Use one of these fields: ${fields.map(nameInFiles).toSorted().join(', ')}.`)
  }
  return new Option(
    '--unset <FIELD>',
    `ignore this field of ${origin}, like gpus or maxTime; can be repeated`
  ).argParser((value, previous: string[] = []) => [...previous, ...value.split(',').map(parseField)])
}

/**
 * The job fields that a kind of file can have, without the command. A field's `not` lists the kinds that exclude it.
 */
export function fieldsFor(use: 'study' | 'service'): string[] {
  return ALL_FIELDS.filter(([name, { not = [] }]) => name !== 'command' && !not.includes(use)).map(([name]) => name)
}

function nameInFiles(name: string): string {
  return ALL_FIELDS.find(([flag]) => flag === name)?.[1].inFiles ?? name
}

/** @param fields keyed by either job file names or flag names */
export function withoutUnset<Fields extends object>(fields: Fields, { unset = [] }: UnsetFlag): Fields {
  const names = new Set([...unset, ...unset.map(nameInFiles)])
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !names.has(name))) as Fields
}

/** Like `withoutUnset`, for the job fields of a file. An env file that is no longer read must still not be uploaded. */
export function jobWithoutUnset<Fields extends { envFile?: string | string[] | undefined }>(
  fields: Fields,
  flags: UnsetFlag
): Fields & UnreadFiles {
  const remaining = withoutUnset(fields, flags)
  return remaining.envFile === fields.envFile
    ? remaining
    : { ...remaining, unreadEnvFiles: [fields.envFile ?? []].flat() }
}

/**
 * Applies `--unset` to an earlier job. A job stores only the names of its variables, so they can be unset only
 * together.
 * @throws UsageError
 */
export function earlierWithoutUnset(earlier: EarlierSubmission, { unset = [] }: UnsetFlag): EarlierSubmission {
  if (unset.includes('env'))
    return {
      ...earlier,
      flags: withoutUnset(earlier.flags, { unset: [...unset, 'envFile', 'shellEnv'] }),
      variables: []
    }
  if (unset.includes('envFile'))
    throw new UsageError(
      `--unset envFile: the variables of ${earlier.job} can be unset only together`,
      'use --unset env, and pass those to keep with -e'
    )
  const dropped = unset.includes('shellEnv') ? [earlier.flags['shellEnv']].flat() : []
  const variables = earlier.variables.filter((name) => !dropped.includes(name))
  return { ...earlier, flags: withoutUnset(earlier.flags, { unset }), variables }
}

/**
 * Rejects `--unset` in a command that has no file.
 * @throws UsageError
 */
export function refuseUnset({ unset }: UnsetFlag): void {
  if (unset !== undefined)
    throw new UsageError('--unset removes a field of a file, but this command has none', 'remove the flag')
}
