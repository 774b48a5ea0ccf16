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
import { type LabelOf, flagLabel, readNeeds } from './job/needs.ts'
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

/** Fields that keep a number's source text, so that 12.10 does not become 12.1. */
export const AS_WRITTEN: readonly string[] = ALL_FIELDS.filter(([, field]) => isAsWritten(field)).map(([name]) => name)

function isAsWritten({ kind }: Field): boolean {
  const { written } = kind
  return written.type === 'written' || ('of' in written && written.of.type === 'written')
}

/**
 * Reads and checks a job file. Paths in it are relative to its folder, which is also the default working directory.
 * @param own this process's environment, for variables without a value
 * @param flags of the command line, whose variables are used for those without a value too
 * @throws UsageError with the file, the line, the field and what is accepted
 */
export function readJobFile(
  file: string,
  own: NodeJS.ProcessEnv,
  flags: Pick<RunFlags, 'env' | 'envFile' | 'unset'> = {}
): JobFileParts {
  const { value, at } = readYamlFile(file, JobFileSchema, { asWritten: AS_WRITTEN, secret: ['env'] })
  const set = readEnvironment(flags.env ?? [], flags.envFile ?? [], own)
  return jobParts(jobWithoutUnset(value, flags), resolve(file), at, { ...own, ...set })
}

/** Reads a converted task like a job file in the current directory. */
export function taskParts({ job, at }: Pick<Conversion, 'job' | 'at'>, own: NodeJS.ProcessEnv): JobFileParts {
  return { ...jobParts(job, resolve('job.yaml'), at, own), secretFiles: [] }
}

/**
 * Reads the content of a job file, which can also be a part of a study file.
 * @param file absolute
 * @param at returns file, line and field of a path, for messages
 */
export function jobParts(
  { unreadEnvFiles = [], ...value }: JobFile & UnreadFiles,
  file: string,
  at: (path: FieldPath) => string,
  own: NodeJS.ProcessEnv
): JobFileParts {
  const folder = dirname(file)
  const label: LabelOf = (key) => at([(JOB_FIELDS as Record<string, Field>)[key]?.inFiles ?? key])
  const flags = flagsOf(value, folder)
  // These are read again later, with the flags of the command line. Reading them here reports mistakes with their line.
  readNeeds(flags, label)
  readExtras(flags, label)
  const { env = {}, envFile = [] } = value
  const missing = Object.keys(env).find((name) => env[name] === null && ownValue(own, name) === undefined)
  if (missing !== undefined)
    throw new UsageError(
      `${at(['env', missing])}: this environment variable is not set`,
      'set it, or give its value in the file'
    )
  const pairs = Object.entries(env).map(([name, set]) => (set === null ? name : `${name}=${String(set)}`))
  const files = [envFile].flat().map((path) => resolve(folder, path))
  for (const path of files) checkGranted(path)
  return {
    flags,
    command: commandWords(value.command, at(['command'])),
    env: readEnvironment(pairs, files, own, at(['envFile'])),
    label,
    secretFiles: [file, ...files, ...unreadEnvFiles.map((path) => resolve(folder, path))]
  }
}

export type Warn = (warning: string) => void

/** Warns about each job field that has no effect in a study or service file. */
export function warnOfIgnored({ flags, label }: JobFileParts, warn?: Warn): void {
  for (const [name, { ignored }] of ALL_FIELDS)
    if (ignored !== undefined && flags[name] !== undefined) warn?.(`${label(name)} ${ignored}`)
}

/** Fields that are read directly instead of being converted to flags. */
const NO_FLAGS: ReadonlySet<FieldName> = new Set(['command', 'env', 'envFile'])

function flagsOf(file: JobFile, folder: string): RunFlags {
  const given = ALL_FIELDS.flatMap(([flag, { kind, inFiles = flag }]) => {
    const written = file[inFiles as keyof JobFile] as never
    return written === undefined || NO_FLAGS.has(flag) ? [] : [[flag, kind.flagOf?.(written, folder) ?? written]]
  })
  return { workingDir: folder, ...(Object.fromEntries(given) as RunFlags) }
}

/**
 * Merges command-line flags over a file's. Repeatable `NAME=VALUE` flags override the file's value of the same name.
 */
export function withFlags<F extends RunFlags>(
  file: Pick<JobFileParts, 'flags' | 'label'>,
  flags: F
): { flags: F; label: LabelOf } {
  const given = defined({ ...flags })
  const nameOf = (pair: string): string => pair.split('=', 1)[0] ?? ''
  const merged = (key: 'data' | 'timeout'): string[] => {
    const replaced = new Set((given[key] ?? []).map(nameOf))
    return [...(file.flags[key] ?? []).filter((pair) => !replaced.has(nameOf(pair))), ...(given[key] ?? [])]
  }
  return {
    flags: { ...file.flags, ...given, data: merged('data'), timeout: merged('timeout') },
    label: (key) => (Object.hasOwn(given, key) || !Object.hasOwn(file.flags, key) ? flagLabel(key) : file.label(key))
  }
}

/** Removes undefined values. */
function defined<T extends object>(object: T): T {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as T
}
