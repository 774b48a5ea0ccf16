/** Finds the values of an earlier job's variables again. The node has only their digests, and says which values match. */
import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { SwarmError } from '../../../protocol/errors.ts'
import { ownValue } from '../../../protocol/own-value.ts'
import { parseEnvFile } from '../../core/disk/env-file.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'
import type { EarlierSubmission } from '../../jobs/job.ts'
import { valueHash } from '../../jobs/running/requester/job-inputs.ts'
import { UsageError } from '../command/errors.ts'
import { isDescriptor, readGivenText } from '../command/given-file.ts'
import { readYamlFile } from '../command/yaml-file.ts'
import { shellWord } from '../format/text.ts'
import { AS_WRITTEN } from './job-file.ts'
import { JobFileSchema } from './job-schema.ts'
import { convert } from './task-files/convert.ts'
import { toolOf } from './task-files/detect.ts'
import { readEnvironment } from './job/environment.ts'
import type { RunFlags } from './job/submission.ts'

/** Whoever repeats a job. */
export interface Caller {
  /** The flags that were given for the new job. */
  typed: RunFlags
  /** The caller's environment. */
  own: NodeJS.ProcessEnv
  /** `SwarmNode.matchVariables` for the earlier job. */
  match: (hashes: string[]) => Promise<string[]>
  /** A confined node could claim a match for any variable of `own`, so it gets only those that the job took from there. */
  distrustsNode?: boolean
  /** The command that repeats the job with these additional flags. */
  commandWith: (flags: string) => string
}

export interface EarlierVariables {
  /** The values of the variables that the caller did not pass. */
  values: Record<string, string>
  /** For `describeJob`: the env files stay out of the upload, and the next repeat looks at the same sources. */
  options: { secretFiles: string[]; variableSources: Pick<RunFlags, 'env' | 'envFile'> }
  /** Sentences about what differs or could not be compared. */
  differences: string[]
}

interface Source {
  /** A path, or a phrase for the shell. */
  label: string
  /** Undefined if the file is missing or invalid. */
  values: ReadonlyMap<string, string | undefined> | undefined
}

const SHELL = 'the environment'

/**
 * @param generated variables that the command sets itself
 * @throws UsageError if a value is neither passed nor found
 */
export async function earlierVariables(
  earlier: EarlierSubmission,
  caller: Caller,
  generated: readonly string[] = []
): Promise<EarlierVariables> {
  const { job, jobFile } = earlier
  const variables = earlier.variables.filter((name) => !generated.includes(name))
  const canCompare = earlier.inputs !== undefined
  const passed = readEnvironment(caller.typed.env ?? [], caller.typed.envFile ?? [], caller.own)
  const isPassed = (name: string): boolean => Object.hasOwn(passed, name)
  const { sources, envFiles } = sourcesOf(earlier, caller)
  const candidates = variables.flatMap((name) =>
    (isPassed(name) ? [{ label: '', values: new Map([[name, passed[name]]]) }] : sources).flatMap(
      ({ label, values }) => {
        const value = values?.get(name)
        return value === undefined ? [] : [{ name, value, label, hash: valueHash(job, name, value) }]
      }
    )
  )
  const hashes = candidates.map(({ hash }) => hash)
  const matching = new Set(canCompare && hashes.length > 0 ? await caller.match(hashes) : hashes)
  const found = variables.flatMap(
    (name) => candidates.find((each) => each.name === name && matching.has(each.hash)) ?? []
  )
  const unmatched = variables.filter((name) => !found.some((each) => each.name === name))
  const missing = unmatched.filter((name) => !isPassed(name))
  const unreadable = sources.filter(({ values }) => values === undefined).map(({ label }) => label)
  if (missing.length > 0) {
    const others = Map.groupBy(
      candidates.filter(({ name }) => missing.includes(name)),
      ({ label }) => label
    )
    const reasons = [
      ...[...others].map(
        ([label, rows]) => `${label} has another value for ${rows.map(({ name }) => name).join(', ')}`
      ),
      ...unreadable.map(fileProblem)
    ]
    throw new UsageError(
      [`the values of these environment variables of ${job} are not stored: ${missing.join(', ')}`, ...reasons].join(
        '; '
      ),
      `pass them again: ${caller.commandWith(missing.map((name) => `-e ${name}=…`).join(' '))}${currentValuesHint(others, envFiles)}`
    )
  }

  const recovered = found.filter(({ name }) => !isPassed(name))
  const differences = unmatched.map((name) => `you passed another value for ${name} than ${job} had`)
  for (const { label, values = new Map<string, string>() } of sources) {
    const added = [...values.keys()].filter((name) => !earlier.variables.includes(name) && !isPassed(name))
    if (added.length > 0 && caller.typed.unset?.includes('env') !== true)
      differences.push(
        `${label} sets ${added.join(', ')}, which neither ${job} nor this job gets; to add a variable, pass it with --env`
      )
  }
  if (!canCompare && recovered.length > 0) {
    const taken = recovered.map(({ name, label }) => `${name} from ${label}`).join(', ')
    differences.push(`${job} is from an older version, so these values could not be compared: ${taken}`)
  }
  if (earlier.without === undefined && variables.length > 0 && jobFile !== undefined && unreadable.includes(jobFile))
    differences.push(
      `${fileProblem(jobFile)}, so an env file that it named is uploaded unless you pass it with --env-file`
    )
  const { env = [], envFile = [] } = earlier.flags as RunFlags
  return {
    values: Object.fromEntries(recovered.map(({ name, value }) => [name, value])),
    options: { secretFiles: envFiles, variableSources: { env, envFile } },
    differences
  }
}

/** A token that was rotated should not have to be typed on a command line. */
function currentValuesHint(others: ReadonlyMap<string, Array<{ name: string }>>, envFiles: readonly string[]): string {
  const flags = [...others].flatMap(([label, rows]) => {
    if (label === SHELL) return rows.map(({ name }) => `-e ${name}`)
    return envFiles.includes(label) ? [`--env-file ${shellWord(label)}`] : []
  })
  return flags.length === 0 ? '' : `; or take the current values with ${flags.join(' ')}`
}

function fileProblem(file: string): string {
  if (isDescriptor(file)) return `${file} was a pipe`
  return `${file} ${existsSync(file) ? 'cannot be read' : 'no longer exists'}`
}

/** In the order of their precedence in `swarm run`, which decides for a job without digests. */
function sourcesOf(
  earlier: EarlierSubmission,
  { own, distrustsNode }: Caller
): { sources: Source[]; envFiles: string[] } {
  const { jobFile, variables, inputs } = earlier
  const flags = earlier.flags as RunFlags
  // `-e KEY=$KEY` is not recorded, but a digest recognizes the value.
  const fromShell = inputs === undefined || distrustsNode === true ? (flags.env ?? []) : variables
  const shell = new Map(fromShell.filter((name) => variables.includes(name)).map((name) => [name, ownValue(own, name)]))
  const ofEnvFile = (file: string): Source => {
    const entries = ifReadable(file, () => parseEnvFile(readGivenText(file), file))
    return {
      label: file,
      values: entries && new Map(entries.map(({ name, value }) => [name, value ?? ownValue(own, name)]))
    }
  }
  const envFiles = [...(flags.envFile ?? [])]
  const sources = [{ label: SHELL, values: shell }, ...envFiles.toReversed().map(ofEnvFile)]
  if (jobFile === undefined) return { sources, envFiles }

  const fields = ifReadable(jobFile, () => readFileFields(jobFile, flags, own))
  const pairs = Object.entries(fields?.env ?? {}).map(
    ([name, value]) => [name, value === null ? ownValue(own, name) : String(value)] as const
  )
  const named = [fields?.envFile ?? []].flat().map((path) => resolve(dirname(jobFile), path))
  sources.push({ label: jobFile, values: fields && new Map(pairs) }, ...named.toReversed().map(ofEnvFile))
  return { sources, envFiles: [...envFiles, ...named] }
}

/** Reads a job file or task file, without requiring that its variables are set. */
export function readFileFields(file: string, flags: RunFlags, own: NodeJS.ProcessEnv): JobFile {
  const tool = toolOf(file)
  if (tool === undefined) return readYamlFile(file, JobFileSchema, { asWritten: AS_WRITTEN }).value
  return convert(tool, file, { flags, args: [], variables: {}, own }).job
}

/** A file may be broken by now. That matters only if no other source has its values. */
function ifReadable<T>(file: string, read: () => T): T | undefined {
  // It was a pipe of the earlier command, and is now something else, such as a terminal.
  if (isDescriptor(file)) return undefined
  try {
    checkGranted(file)
    return read()
  } catch (error) {
    if (error instanceof SwarmError) return undefined
    throw error
  }
}
