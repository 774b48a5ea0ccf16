/** Reads job files. Their fields become flags, which the command line can override. */
import { dirname, resolve } from 'node:path'
import { ownValue } from '../../../protocol/own-value.ts'
import { ALL_FIELDS, type FieldName, type JobFile } from '../../jobs/fields/parts.ts'
import { type Field, JOB_FIELDS } from '../../jobs/fields/table.ts'
import { UsageError } from '../command/errors.ts'
import type { FieldPath } from '../../core/text/schema-fields.ts'
import { readYamlFile } from '../command/yaml-file.ts'
import { commandWords } from './command-words.ts'
import { readEnvironment } from './job/environment.ts'
import { readExtras } from './job/extras.ts'
import { JobFileSchema } from './job-schema.ts'
import { type LabelOf, flagLabel, readNeeds, withoutReplacedRange } from './job/needs.ts'
import { isHomeOrAbove } from './job/source.ts'
import type { RunFlags } from './job/submission.ts'
import { jobWithoutUnset, type UnreadFiles } from './job/unset.ts'
import type { Conversion } from './task-files/conversion.ts'
import { checkGranted } from '../../core/disk/granted.ts'

/** The content of a job file. */
export interface JobFileParts {
  flags: RunFlags
  command: string[]
  /** The program's variables. Their values are secret. */
  env: Record<string, string>
  /** Labels the file's fields in error messages. */
  label: LabelOf
  /** Absolute paths of the job file and its env files. They hold variables in plain text and are never packed. */
  secretFiles: string[]
}

/** Fields whose numbers are kept as source text, so that 12.10 does not become 12.1. */
export const VERBATIM_FIELDS: readonly string[] = ALL_FIELDS.filter(([, field]) => isVerbatim(field)).map(
  ([name]) => name
)

/** `kind.written` is the form of a field's value in files. Its type `written` means that the source text is kept. */
function isVerbatim({ kind }: Field): boolean {
  const { written } = kind
  return written.type === 'written' || ('of' in written && written.of.type === 'written')
}

/**
 * Reads and validates a job file. Its paths are relative to its directory, which is also the default working directory.
 * @param callerEnv supplies the variables that the file lists without a value
 * @param flags the command-line flags, which can also supply those variables
 * @throws UsageError with the file, the line, the field and the accepted values
 */
export function readJobFile(
  file: string,
  callerEnv: NodeJS.ProcessEnv,
  flags: Pick<RunFlags, 'env' | 'envFile' | 'unset'> = {}
): JobFileParts {
  const { value, at } = readYamlFile(file, JobFileSchema, { asWritten: VERBATIM_FIELDS, secret: ['env'] })
  const flagVariables = readEnvironment(flags.env ?? [], flags.envFile ?? [], callerEnv)
  return jobParts(jobWithoutUnset(value, flags), resolve(file), at, { ...callerEnv, ...flagVariables })
}

/** Reads a converted task like a job file in the current directory. */
export function taskParts({ job, at }: Pick<Conversion, 'job' | 'at'>, callerEnv: NodeJS.ProcessEnv): JobFileParts {
  return { ...jobParts(job, resolve('job.yaml'), at, callerEnv), secretFiles: [] }
}

/**
 * Parses the content of a job file, which can also be embedded in a study file.
 * @param file an absolute path
 * @param at formats the file, line and name of a field, for error messages
 */
export function jobParts(
  { unreadEnvFiles = [], ...value }: JobFile & UnreadFiles,
  file: string,
  at: (path: FieldPath) => string,
  callerEnv: NodeJS.ProcessEnv
): JobFileParts {
  const folder = dirname(file)
  const label: LabelOf = (key) => at([(JOB_FIELDS as Record<string, Field>)[key]?.inFiles ?? key])
  const flags = { workingDir: isHomeOrAbove(folder, callerEnv) ? 'none' : folder, ...flagsOf(value, folder) }
  // Validate now, so that errors include the line number. These are parsed again after the command-line flags are
  // merged.
  readNeeds(flags, label)
  readExtras(flags, label)
  const { env = {}, envFile = [] } = value
  const missing = Object.keys(env).find((name) => env[name] === null && ownValue(callerEnv, name) === undefined)
  if (missing !== undefined)
    throw new UsageError(
      `${at(['env', missing])}: this environment variable is not set`,
      'set it, or give its value in the file'
    )
  const pairs = Object.entries(env).map(([name, variableValue]) =>
    variableValue === null ? name : `${name}=${String(variableValue)}`
  )
  const files = [envFile].flat().map((path) => resolve(folder, path))
  for (const path of files) checkGranted(path)
  return {
    flags,
    command: commandWords(value.command, at(['command'])),
    env: readEnvironment(pairs, files, callerEnv, at(['envFile'])),
    label,
    secretFiles: [file, ...files, ...unreadEnvFiles.map((path) => resolve(folder, path))]
  }
}

/** Fields that are read directly instead of being converted to flags. */
const NON_FLAG_FIELDS: ReadonlySet<FieldName> = new Set(['command', 'env', 'envFile'])

/** Converts a file's fields to flags. `inFiles` is a field's name in files, if that differs from its flag. */
function flagsOf(file: JobFile, folder: string): RunFlags {
  const entries = ALL_FIELDS.flatMap(([flag, { kind, inFiles = flag }]) => {
    const fileValue = file[inFiles as keyof JobFile] as never
    return fileValue === undefined || NON_FLAG_FIELDS.has(flag)
      ? []
      : [[flag, kind.flagOf?.(fileValue, folder) ?? fileValue]]
  })
  return Object.fromEntries(entries) as RunFlags
}

/**
 * Merges command-line flags over a file's. Repeatable `NAME=VALUE` flags override the file's value of the same name.
 */
export function withFlags<F extends RunFlags>(
  file: Pick<JobFileParts, 'flags' | 'label'>,
  flags: F
): { flags: F; label: LabelOf } {
  const cliFlags = withoutUndefined({ ...flags })
  const nameOf = (pair: string): string => pair.split('=', 1)[0] ?? ''
  const merged = (key: 'data' | 'timeout'): string[] => {
    const replaced = new Set((cliFlags[key] ?? []).map(nameOf))
    return [...(file.flags[key] ?? []).filter((pair) => !replaced.has(nameOf(pair))), ...(cliFlags[key] ?? [])]
  }
  return {
    flags: {
      ...withoutReplacedRange(file.flags, cliFlags),
      ...cliFlags,
      data: merged('data'),
      timeout: merged('timeout')
    },
    label: (key) => (Object.hasOwn(cliFlags, key) || !Object.hasOwn(file.flags, key) ? flagLabel(key) : file.label(key))
  }
}

/** Removes undefined values. */
function withoutUndefined<T extends object>(object: T): T {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as T
}
