/** Converts the task file of another tool, and writes the result as a job file. */
import { Document } from 'yaml'
import { ALL_FIELDS } from '../../../jobs/fields/parts.ts'
import { Conversion, type TaskInvocation } from './conversion.ts'
import type { Tool } from './detect.ts'
import { convertDstack } from './dstack.ts'
import { convertSkyPilot } from './skypilot.ts'
import { convertSlurm } from './slurm.ts'
import { expandRange } from '../job/needs.ts'
import { UsageError } from '../../command/errors.ts'
import { NOTHING } from '../../../lease/shared/spec.ts'
import { USE_NODES } from '../../../jobs/fields/total.ts'

const CONVERTERS = { SkyPilot: convertSkyPilot, dstack: convertDstack, Slurm: convertSlurm }

/** The converted command relies on these fields, so they cannot be unset. */
const NEEDED_FIELDS = ['perNode', 'workingDir', 'data']

/**
 * Converts a task file. The caller reports the result's `refusals`.
 * @param typed the flags, arguments and variables from the command line
 * @throws UsageError if the file is malformed
 */
export function convert(tool: Tool, file: string, typed: TaskInvocation): Conversion {
  if (expandRange(typed.flags).maxNodes !== undefined)
    throw new UsageError(
      `a range of nodes autoscales a Ray job, but a ${tool} task needs a fixed number of providers`,
      'give --nodes one number'
    )
  if (typed.flags.totalGpus !== undefined)
    throw new UsageError(`a ${tool} task needs the same number of GPUs on every provider`, USE_NODES)
  const task = new Conversion(file, typed)
  CONVERTERS[tool](task)
  // Only a Slurm cluster has one file system.
  const hasNodes = (typed.flags.nodes ?? task.job.nodes ?? 1) !== 1
  if (tool !== 'Slurm' && hasNodes && typed.flags.shared === undefined) task.job.shared = NOTHING
  if (typed.flags.perNode === false)
    task.refuse('--no-per-node', `${tool} decides what each node runs; remove the flag`)
  for (const [name, { inFiles = name }] of ALL_FIELDS) {
    if (typed.flags.unset?.includes(name) !== true) continue
    if (NEEDED_FIELDS.includes(name))
      task.refuse(`--unset ${name}`, 'the script relies on this field; change the file instead')
    else delete task.job[inFiles as keyof typeof task.job]
  }
  if (task.ignored.length > 0)
    task.notes.unshift(`ignored, because they have no meaning in Swarm: ${task.ignored.join(', ')}`)
  return task
}

/** A Slurm job array becomes a pipeline with one map step. */
export function asPipeline<J extends { name?: unknown; output?: unknown }>(
  { name, output, ...step }: J,
  map: string[]
) {
  return { name: name as J['name'], output: output as J['output'], steps: { array: { map, ...step } } }
}

/** Builds the job file, with the command-line flags merged in. */
export function jobFileOf({ job, map, typed }: Conversion): Document {
  const fields: Record<string, unknown> = {}
  for (const [flag, { inFiles = flag, isFlagOnly }] of ALL_FIELDS) {
    const flagValue = typed.flags[flag]
    if (isFlagOnly) continue
    const converted = job[inFiles as keyof typeof job]
    if (Array.isArray(flagValue) && ['env', 'data', 'timeout'].includes(flag)) {
      const pairs = flagValue.map((pair) => pair.split(/=(.*)/s)).map(([name, value = null]) => [name, value])
      fields[inFiles] = { ...withoutCliVariables(flag, converted, typed), ...Object.fromEntries(pairs) }
    } else
      fields[inFiles] =
        flagValue ?? (flag === 'env' && converted ? withoutCliVariables(flag, converted, typed) : converted)
  }
  const { command, ...rest } = fields
  const ordered: Record<string, unknown> = { ...rest, command }
  return new Document(map === undefined ? ordered : asPipeline(ordered, map))
}

/**
 * Drops the variables that the command line sets. In a job file `env` overrides `envFile`, whereas `--env-file` must
 * override the task's values.
 */
function withoutCliVariables(flag: string, pairs: unknown, { variables }: TaskInvocation): object {
  return Object.fromEntries(
    Object.entries(pairs ?? {}).filter(([name]) => flag !== 'env' || !Object.hasOwn(variables, name))
  )
}
