/** Reads the section `fineTuning` of a service file. */
import { accessSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import * as z from 'zod'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { PROGRAM_FOLDER } from '../../../workloads/fine-tuning/training.ts'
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
import { given } from '../../../core/given.ts'
import type { FieldPath } from '../../../core/text/schema-fields.ts'
import { withOwnRule } from '../../submit/job/own-rule.ts'
import { limitUnitOf } from '../../../jobs/fields/limit-unit.ts'

const MODEL = "the name of one of the job's datasets, or a model on the Hugging Face Hub such as ORG/NAME"
const PROGRAM = "a path, relative to this file's directory"

/** Fields that the training job inherits from the replicas, unless `fineTuning.job` overrides them. */
const SHARED = [...Object.keys(MACHINE_FIELDS), 'python', 'egress', 'isolation', 'timeouts', 'only', 'forget'] as Array<
  keyof JobFile
>
const OWN = ['requirements', 'maxTime', 'duration', 'restarts', 'grace']
const TrainingJobSchema = JobFileSchema.pick(
  Object.fromEntries([...SHARED, ...OWN].map((name) => [name, true])) as never
) as typeof JobFileSchema

export const FineTuningSchema = z
  .strictObject(
    {
      model: z.string({ error: MODEL }).min(1, { error: MODEL }),
      engine: z.enum(TuningEngine, { error: Object.values(TuningEngine).join(', ') }),
      program: z.string({ error: PROGRAM }).min(1, { error: PROGRAM }),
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
  /** Flags of the command line, which replace the fields of both jobs. */
  typed: Pick<RunFlags, 'only' | 'forget'>
  file: string
  at: (path: FieldPath) => string
  env: NodeJS.ProcessEnv
}

/** `made` is the submission of the service's own job. @throws UsageError */
export function readTuning({ section, job, typed, file, at, env }: TuningFile, made: Submission): TuningBody {
  const command = made.command.join(' ')
  const label = (...path: string[]): string => at(['fineTuning', ...path])
  const engine = section.engine ?? engineOf(command)
  const missing = /\b(?:vllm|sglang)\b/.test(command) ? missingFlags(engine, command) : []
  if (missing.length > 0)
    throw new UsageError(
      `${at(['job', 'command'])}: ${engine} loads adapters only with ${missing.join(' ')}`,
      'add that to the command'
    )

  const sets = made.data ?? []
  const model =
    section.model ??
    modelOf(
      command,
      sets.map(({ name }) => name)
    )
  if (model === undefined)
    throw new UsageError(`${label()}: the base model is unknown`, `set fineTuning.model: ${MODEL}`)
  const data = sets.filter(({ name }) => name === model)

  const inherited = Object.fromEntries(
    SHARED.map((field) => [field, job[field]]).filter(([, value]) => value !== undefined)
  )
  const whole: JobFile = { ...inherited, ...section.job, minNodes: 1, command: 'python finetune.py' }
  if (data.length === 0 && whole.egress !== 'internet')
    throw new UsageError(
      `${label('model')}: the job has no dataset ${model}`,
      'use one of its datasets, or add egress: internet for a model from the Hugging Face Hub'
    )
  const parts = jobParts(whole, file, (path) => at(['fineTuning', 'job', ...path]), env)
  const ownRule = (section.job as JobFile | undefined)?.only
  const flags = {
    ...parts.flags,
    ...given({ only: withOwnRule(typed, ownRule, label('job', 'only')).only, forget: typed.forget }),
    ray: NO_RAY,
    workingDir: PROGRAM_FOLDER
  }
  const read = readSubmission(flags, parts.command, env, false, { label: parts.label })
  // The node gets no project for this job, only the path of a file.
  if (isLocal(flags.requirements ?? []))
    throw new UsageError(`${label('job', 'requirements')}: this takes a file, not local`, 'write one with pip freeze')
  if (requirementsFiles(read).length > 1)
    throw new UsageError(
      `${label('job', 'requirements')}: this takes one file`,
      'include the others in it with -r FILE'
    )
  const { needs, requirements, times, maxRestarts, only } = read
  const program = ifGiven(section.program, (path) => programOf(path, file, label('program')))
  const trains = { needs, command: parts.command, data, ...given({ times, requirements, maxRestarts, only }) }
  return { model, engine, program, job: trains }
}

/** A service whose limits are in credits spends no money on training either, unless that job has its own limit. */
export function withLimitUnit(tuning: TuningBody, limitUnit: string | undefined): TuningBody {
  const { job } = tuning
  if (limitUnit === undefined || limitUnitOf(job.needs) !== undefined) return tuning
  return { ...tuning, job: { ...job, needs: { ...job.needs, limitUnit } } }
}

/** The flags that the command still needs for the engine to load LoRA adapters at runtime. */
function missingFlags(engine: TuningEngine, command: string): string[] {
  if (engine === TuningEngine.restart) return []
  // If SGLang starts without an adapter, it needs their size up front. The rank matches `finetune.py`.
  const ofSglang = ['--max-lora-rank 16', '--lora-target-modules all']
  const isSized = engine !== TuningEngine.sglang || command.includes('--lora-paths')
  return ['--enable-lora', ...(isSized ? [] : ofSglang)].filter((flag) => !command.includes(flag.split(' ')[0] ?? flag))
}

/** vLLM loads adapters at runtime only if this variable is set. */
export function withLeave(env: Record<string, string>, tuning: TuningBody | undefined): Record<string, string> {
  return tuning?.engine === TuningEngine.vllm ? { VLLM_ALLOW_RUNTIME_LORA_UPDATING: 'True', ...env } : env
}

function engineOf(command: string): TuningEngine {
  if (/sglang/.test(command)) return TuningEngine.sglang
  // Unknown engines are treated as vLLM, and restarted if they lack its adapter endpoint.
  return /llama[-_.]?(?:server|cpp)/.test(command) ? TuningEngine.restart : TuningEngine.vllm
}

/** The model that the engine is started with, or the only data set. */
function modelOf(command: string, sets: string[]): string | undefined {
  const inData = /\$\{?SWARM_DATA\}?\/([\w.-]+)/.exec(command)?.[1]
  if (inData !== undefined && sets.includes(inData)) return inData
  const [, atHub] = /(?:\bserve|--model|--model-path)[ =]([\w.-]+\/[\w.-]+)(?= |$)/.exec(command) ?? []
  return atHub ?? (sets.length === 1 ? sets[0] : undefined)
}

function programOf(program: string, file: string, label: string): string {
  const path = resolve(dirname(file), program)
  try {
    accessSync(path)
  } catch (cause) {
    throw new UsageError(`${label}: ${path} cannot be read`, 'specify a Python file that exists', { cause })
  }
  return path
}
