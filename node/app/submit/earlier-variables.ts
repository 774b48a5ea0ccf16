/**
 * Recovers the values of an earlier job's environment variables. The node stores only their digests, and reports which
 * candidate values match.
 */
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
import { VERBATIM_FIELDS } from './job-file.ts'
import { JobFileSchema } from './job-schema.ts'
import { convert } from './task-files/convert.ts'
import { toolOf } from './task-files/detect.ts'
import { readEnvironment, readShellEnv } from './job/environment.ts'
import type { RunFlags } from './job/submission.ts'

/** The front end that re-runs a job. */
export interface Caller {
  /** The flags that were given for the new job. */
  typed: RunFlags
  /** The caller's environment. */
  own: NodeJS.ProcessEnv
  /** `SwarmNode.matchVariables` for the earlier job. */
  match: (hashes: string[]) => Promise<string[]>
  /**
   * Set for a confined node, which could claim a match for any variable in the caller's environment. It is then sent
   * only the variables that the earlier job took from there.
   */
  distrustsNode?: boolean
  /** Returns the command that re-runs the job with these additional flags. */
  commandWith: (flags: string) => string
}

export interface EarlierVariables {
  /** The values of the variables that the caller did not pass. */
  values: Record<string, string>
  /** Options for `describeJob`, so that the env files are not uploaded, and the next re-run checks the same sources. */
  options: { secretFiles: string[]; variableSources: Pick<RunFlags, 'env' | 'envFile'> }
  /** Sentences about what differs or could not be compared. */
  differences: string[]
}

interface Source {
  /** A file path, or `SHELL_LABEL` for the shell environment. */
  label: string
  /** Undefined if the file is missing or invalid. */
  values: ReadonlyMap<string, string | undefined> | undefined
}

const SHELL_LABEL = 'the environment'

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
  const { shellEnv = [] } = earlier.flags as RunFlags
  const passed = {
    ...shellValues(earlier, caller, caller.typed.shellEnv),
    ...readEnvironment(caller.typed.env ?? [], caller.typed.envFile ?? [], caller.own)
  }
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
    const mismatchesBySource = Map.groupBy(
      candidates.filter(({ name }) => missing.includes(name)),
      ({ label }) => label
    )
    const reasons = [
      ...[...mismatchesBySource].map(
        ([label, rows]) => `${label} has another value for ${rows.map(({ name }) => name).join(', ')}`
      ),
      ...unreadable.map(fileProblem)
    ]
    throw new UsageError(
      [`the values of these environment variables of ${job} are not stored: ${missing.join(', ')}`, ...reasons].join(
        '; '
      ),
      `pass them again: ${caller.commandWith(missing.map((name) => `-e ${name}=…`).join(' '))}${currentValuesHint(mismatchesBySource, envFiles, shellEnv)}`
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
    const recoveredList = recovered.map(({ name, label }) => `${name} from ${label}`).join(', ')
    differences.push(`${job} is from an older version, so these values could not be compared: ${recoveredList}`)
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

/** Suggests flags that use the current values, so that a rotated token need not be typed on a command line. */
function currentValuesHint(
  mismatchesBySource: ReadonlyMap<string, Array<{ name: string }>>,
  envFiles: readonly string[],
  shellEnv: readonly string[]
): string {
  const flags = [...mismatchesBySource].flatMap(([label, rows]) => {
    if (label === SHELL_LABEL)
      return rows.map(({ name }) => `${shellEnv.includes(name) ? '--shell-env' : '-e'} ${name}`)
    return envFiles.includes(label) ? [`--env-file ${shellWord(label)}`] : []
  })
  return flags.length === 0 ? '' : `; or take the current values with ${flags.join(' ')}`
}

/** What `--shell-env` sends now for those of the variables that are set. */
function shellValues(earlier: EarlierSubmission, { typed, own }: Caller, names: string[] = []): Record<string, string> {
  const { workingDir = '', ...flags } = { ...(earlier.flags as RunFlags), ...typed }
  const shellEnv = names.filter((name) => ownValue(own, name) !== undefined)
  return readShellEnv({ ...flags, shellEnv }, existsSync(workingDir) ? resolve(workingDir) : '', own)
}

function fileProblem(file: string): string {
  if (isDescriptor(file)) return `${file} was a pipe`
  return `${file} ${existsSync(file) ? 'cannot be read' : 'no longer exists'}`
}

/**
 * Lists the sources in `swarm run`'s order of precedence. If the job has no digests, the first source with a value
 * wins.
 */
function sourcesOf(earlier: EarlierSubmission, caller: Caller): { sources: Source[]; envFiles: string[] } {
  const { own: callerEnv, distrustsNode } = caller
  const { jobFile, variables, inputs } = earlier
  const flags = earlier.flags as RunFlags
  // `-e KEY=$KEY` is not recorded in the flags, but its value can still be matched by digest.
  const fromShell = inputs === undefined || distrustsNode === true ? (flags.env ?? []) : variables
  const shell = new Map(
    fromShell.filter((name) => variables.includes(name)).map((name) => [name, ownValue(callerEnv, name)])
  )
  for (const [name, value] of Object.entries(shellValues(earlier, caller, flags.shellEnv))) shell.set(name, value)
  const envFileSource = (file: string): Source => {
    const entries = ifReadable(file, () => parseEnvFile(readGivenText(file), file))
    return {
      label: file,
      values: entries && new Map(entries.map(({ name, value }) => [name, value ?? ownValue(callerEnv, name)]))
    }
  }
  const envFiles = [...(flags.envFile ?? [])]
  const sources = [{ label: SHELL_LABEL, values: shell }, ...envFiles.toReversed().map(envFileSource)]
  if (jobFile === undefined) return { sources, envFiles }

  const fields = ifReadable(jobFile, () => readFileFields(jobFile, flags, callerEnv))
  const pairs = Object.entries(fields?.env ?? {}).map(
    ([name, value]) => [name, value === null ? ownValue(callerEnv, name) : String(value)] as const
  )
  const referencedEnvFiles = [fields?.envFile ?? []].flat().map((path) => resolve(dirname(jobFile), path))
  sources.push(
    { label: jobFile, values: fields && new Map(pairs) },
    ...referencedEnvFiles.toReversed().map(envFileSource)
  )
  return { sources, envFiles: [...envFiles, ...referencedEnvFiles] }
}

/** Reads a job file or task file, without requiring that its variables are set. */
export function readFileFields(file: string, flags: RunFlags, callerEnv: NodeJS.ProcessEnv): JobFile {
  const tool = toolOf(file)
  if (tool === undefined) return readYamlFile(file, JobFileSchema, { asWritten: VERBATIM_FIELDS }).value
  return convert(tool, file, { flags, args: [], variables: {}, own: callerEnv }).job
}

/**
 * Returns undefined if the file can no longer be read or parsed. That matters only if no other source has its values.
 */
function ifReadable<T>(file: string, read: () => T): T | undefined {
  // The earlier command read a pipe from this path. It now refers to something else, such as a terminal.
  if (isDescriptor(file)) return undefined
  try {
    checkGranted(file)
    return read()
  } catch (error) {
    if (error instanceof SwarmError) return undefined
    throw error
  }
}
