/** Reads the `fineTuning` section of a service file. */
import { accessSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import * as z from 'zod'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { TRAINING_PROGRAM_DIR } from '../../../workloads/fine-tuning/training.ts'
import type { ServiceSubmitSchema } from '../../schema/services.ts'
import { TuningEngine } from '../../../workloads/serving/setup.ts'
import { UsageError } from '../../command/errors.ts'
import { jobParts } from '../../submit/job-file.ts'
import type { JobFile } from '../../../jobs/fields/parts.ts'
import { MACHINE_FIELDS } from '../../../jobs/fields/table.ts'
import { requirementsFiles } from '../../submit/job/extras.ts'
import { JobFileSchema } from '../../submit/job-schema.ts'
import { readSubmission, type RunFlags, type Submission } from '../../submit/job/submission.ts'
import { ifGiven } from '../../submit/job/values.ts'
import { isLocal } from '../../../jobs/fields/kinds.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { FieldPath } from '../../../core/text/schema-fields.ts'
import { withStricterOnly } from '../../submit/job/own-rule.ts'
import { limitUnitOf } from '../../../jobs/fields/limit-unit.ts'

const MODEL_HINT = "the name of one of the job's datasets, or a model on the Hugging Face Hub such as ORG/NAME"
const PROGRAM_HINT = "a path, relative to this file's directory"

/** Fields that the training job inherits from the replicas, unless `fineTuning.job` overrides them. */
const INHERITED_FIELDS = [
  ...Object.keys(MACHINE_FIELDS),
  'python',
  'egress',
  'isolation',
  'timeouts',
  'only',
  'forget'
] as Array<keyof JobFile>
const TRAINING_ONLY_FIELDS = ['requirements', 'maxTime', 'duration', 'restarts', 'grace']
const TrainingJobSchema = JobFileSchema.pick(
  Object.fromEntries([...INHERITED_FIELDS, ...TRAINING_ONLY_FIELDS].map((name) => [name, true])) as never
) as typeof JobFileSchema

export const FineTuningSchema = z
  .strictObject(
    {
      model: z.string({ error: MODEL_HINT }).min(1, { error: MODEL_HINT }),
      engine: z.enum(TuningEngine, { error: Object.values(TuningEngine).join(', ') }),
      program: z.string({ error: PROGRAM_HINT }).min(1, { error: PROGRAM_HINT }),
      job: TrainingJobSchema
    },
    { error: 'a map of fields; {} is enough for most services' }
  )
  .partial()

/** The fine-tuning part of the request that starts a service. */
export type TuningBody = NonNullable<z.input<typeof ServiceSubmitSchema>['tuning']>

interface TuningFile {
  section: z.infer<typeof FineTuningSchema>
  /** The service's own job. */
  job: JobFile
  /** Command-line flags, which override the fields of both the service's job and the training job. */
  typed: Pick<RunFlags, 'only' | 'forget'>
  file: string
  /** Formats the position of a field for error messages. */
  at: (path: FieldPath) => string
  env: NodeJS.ProcessEnv
}

/**
 * @param serviceJob the submission of the service's own job
 * @throws UsageError
 */
export function readTuning(
  { section, job, typed: cliFlags, file, at, env }: TuningFile,
  serviceJob: Submission
): TuningBody {
  const command = serviceJob.command.join(' ')
  const label = (...path: string[]): string => at(['fineTuning', ...path])
  const engine = section.engine ?? engineOf(command)
  const missing = /\b(?:vllm|sglang)\b/.test(command) ? missingFlags(engine, command) : []
  if (missing.length > 0)
    throw new UsageError(
      `${at(['job', 'command'])}: ${engine} loads adapters only with ${missing.join(' ')}`,
      'add that to the command'
    )

  const datasets = serviceJob.data ?? []
  const model =
    section.model ??
    modelOf(
      command,
      datasets.map(({ name }) => name)
    )
  if (model === undefined)
    throw new UsageError(`${label()}: the base model is unknown`, `set fineTuning.model: ${MODEL_HINT}`)
  const data = datasets.filter(({ name }) => name === model)

  const inherited = Object.fromEntries(
    INHERITED_FIELDS.map((field) => [field, job[field]]).filter(([, value]) => value !== undefined)
  )
  const trainingJobFile: JobFile = { ...inherited, ...section.job, minNodes: 1, command: 'python finetune.py' }
  if (data.length === 0 && trainingJobFile.egress !== 'internet')
    throw new UsageError(
      `${label('model')}: the job has no dataset ${model}`,
      'use one of its datasets, or add egress: internet for a model from the Hugging Face Hub'
    )
  const parts = jobParts(trainingJobFile, file, (path) => at(['fineTuning', 'job', ...path]), env)
  const trainingAudience = (section.job as JobFile | undefined)?.only
  const flags = {
    ...parts.flags,
    ...omitUndefined({
      only: withStricterOnly(cliFlags, trainingAudience, label('job', 'only')).only,
      forget: cliFlags.forget
    }),
    ray: NO_RAY,
    workingDir: TRAINING_PROGRAM_DIR
  }
  const submission = readSubmission(flags, parts.command, env, false, { label: parts.label })
  // The node receives only the path of a requirements file for this job, not a Python project.
  if (isLocal(flags.requirements ?? []))
    throw new UsageError(`${label('job', 'requirements')}: this takes a file, not local`, 'write one with pip freeze')
  if (requirementsFiles(submission).length > 1)
    throw new UsageError(
      `${label('job', 'requirements')}: this takes one file`,
      'include the others in it with -r FILE'
    )
  const { needs, requirements, times, maxRestarts, only } = submission
  const program = ifGiven(section.program, (path) => resolveProgram(path, file, label('program')))
  const trainingJob = {
    needs,
    command: parts.command,
    data,
    ...omitUndefined({ times, requirements, maxRestarts, only })
  }
  return { model, engine, program, job: trainingJob }
}

/**
 * Applies the currency of the service's spending limits to the training job, unless that has its own limit. A service
 * limited to credits then spends no money on training either.
 */
export function withLimitUnit(tuning: TuningBody, limitUnit: string | undefined): TuningBody {
  const { job } = tuning
  if (limitUnit === undefined || limitUnitOf(job.needs) !== undefined) return tuning
  return { ...tuning, job: { ...job, needs: { ...job.needs, limitUnit } } }
}

/** The flags that the command still needs for the engine to load LoRA adapters at runtime. */
function missingFlags(engine: TuningEngine, command: string): string[] {
  if (engine === TuningEngine.restart) return []
  // If SGLang starts without an adapter, it needs the rank and target modules of future adapters up front. The rank
  // matches `finetune.py`.
  const sglangSizeFlags = ['--max-lora-rank 16', '--lora-target-modules all']
  const isSized = engine !== TuningEngine.sglang || command.includes('--lora-paths')
  return ['--enable-lora', ...(isSized ? [] : sglangSizeFlags)].filter(
    (flag) => !command.includes(flag.split(' ')[0] ?? flag)
  )
}

/** Adds the variable that vLLM requires in order to load adapters at runtime. */
export function withRuntimeLoraEnv(
  env: Record<string, string>,
  tuning: TuningBody | undefined
): Record<string, string> {
  return tuning?.engine === TuningEngine.vllm ? { VLLM_ALLOW_RUNTIME_LORA_UPDATING: 'True', ...env } : env
}

function engineOf(command: string): TuningEngine {
  if (/sglang/.test(command)) return TuningEngine.sglang
  // Unknown engines are treated as vLLM, and restarted if they lack its adapter endpoint.
  return /llama[-_.]?(?:server|cpp)/.test(command) ? TuningEngine.restart : TuningEngine.vllm
}

/** The model named in the engine's command, or else the job's only dataset. */
function modelOf(command: string, datasets: string[]): string | undefined {
  const datasetName = /\$\{?SWARM_DATA\}?\/([\w.-]+)/.exec(command)?.[1]
  if (datasetName !== undefined && datasets.includes(datasetName)) return datasetName
  const [, hubModel] = /(?:\bserve|--model|--model-path)[ =]([\w.-]+\/[\w.-]+)(?= |$)/.exec(command) ?? []
  return hubModel ?? (datasets.length === 1 ? datasets[0] : undefined)
}

function resolveProgram(program: string, file: string, label: string): string {
  const path = resolve(dirname(file), program)
  try {
    accessSync(path)
  } catch (cause) {
    throw new UsageError(`${label}: ${path} cannot be read`, 'specify a Python file that exists', { cause })
  }
  return path
}
