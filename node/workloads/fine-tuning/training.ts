/**
 * Submits the Swarm job that trains an adapter. `plan` is the `fineTuning` section of the service file, and
 * `plan.program` its custom training script, if it has one.
 */
import { copyFile, cp, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { omitUndefined } from '../../core/given.ts'
import type { RequestedData } from '../../files/data/own-sets.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Adapters, TunedServices } from './adapters.ts'
import { inheritPrivacy } from '../base/privacy.ts'
import { trainingName } from '../serving/training-privacy.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import type { TuningPlan } from '../serving/setup.ts'
import { describeBase } from './base-model.ts'
import { prepareExamples } from './data/prepare.ts'
import { uploadedFile } from './examples.ts'
import { type ModelFiles, trainingMemory } from './memory.ts'
import { TEXT_ONLY_MODEL_TYPES, shapeOf } from './model-shape.ts'
import { withGpuSizing } from './sizing.ts'
import type { JobFolder } from './job-folder.ts'
import type { TuningRecord } from './tuning-job.ts'
import type { ClientFiles } from '../client-files/client-files.ts'
import { PROVIDER_WAIT_MS } from '../../../protocol/limits.ts'

/** The directory of the built-in training program and its requirements. A service can name another program. */
export const TRAINING_PROGRAM_DIR = fileURLToPath(new URL('program', import.meta.url))

export type TrainingNode = Pick<
  SwarmNode,
  'submit' | 'wait' | 'job' | 'jobs' | 'events' | 'result' | 'stop' | 'costs'
> & {
  data: Pick<SwarmNode['data'], 'describe'>
}

/** The dependencies that all fine-tuning jobs of a node share. */
export interface TuningParts {
  node: TrainingNode
  services: TunedServices
  files: ClientFiles
  adapters: Adapters
}

interface ExampleSet {
  data: RequestedData
  longestBytes?: number
}

/**
 * Submits the training job. If it was already submitted, but a crash prevented its ID from being saved, returns that
 * ID.
 */
export async function submitTraining(parts: TuningParts, folder: JobFolder, record: TuningRecord): Promise<JobId> {
  const scratch = join(folder.dir, 'converted')
  try {
    return await submit(parts, folder, record, scratch)
  } finally {
    // The node has made its own copies of these files by now.
    await rm(scratch, { recursive: true, force: true })
  }
}

async function submit(
  { node, services, files }: TuningParts,
  folder: JobFolder,
  { job: { hyperparameters, seed, training_file, validation_file, chat }, service: name }: TuningRecord,
  scratch: string
): Promise<JobId> {
  const output = join(folder.dir, 'result')
  const existing = node.jobs().find((job) => job.output === output)
  if (existing !== undefined) return existing.job
  const service = services.get(name)
  const plan = service?.setup.tuning
  if (service === undefined || plan === undefined) throw new Error(`the service ${name} can no longer be fine-tuned`)
  const model = plan.program === undefined ? await describeBase(node.data, plan) : undefined
  if (plan.program === undefined) refuseIgnoredAdapter(service.setup.job.command, model)
  const dir = join(folder.dir, 'program')
  await makeFolder(dir, 0o700)
  // The built-in modules are always copied, because a user's edited `finetune.py` imports them.
  await cp(TRAINING_PROGRAM_DIR, dir, { recursive: true })
  if (plan.programText !== undefined) await writeFile(join(dir, 'finetune.py'), plan.programText)
  else if (plan.program !== undefined) await copyFile(plan.program, join(dir, 'finetune.py'))
  const isModelADataset = plan.job.data?.some(({ name }) => name === plan.model) === true
  const explicitHyperparameters = Object.entries(hyperparameters).filter(([, value]) => value !== 'auto')
  const job = inheritPrivacy(service.setup.job, plan.job)
  const ids = Object.entries({
    training: training_file,
    ...omitUndefined({ validation: validation_file ?? undefined })
  })
  const sets: ExampleSet[] = []
  for (const [setName, id] of ids)
    sets.push(
      plan.program === undefined
        ? await prepareExampleSet(files, setName, id, scratch, chat)
        : { data: { name: setName, path: files.path(id) } }
    )
  const submission: JobSubmission = {
    ...job,
    origin: { ...job.origin, pins: service.setup.job.origin?.pins, results: [folder.adapter('')] },
    requirements: plan.job.requirements ?? join(TRAINING_PROGRAM_DIR, 'requirements.txt'),
    name: trainingName(name),
    env: {
      // The service's environment variables, such as a Hugging Face token.
      ...(await service.variables()),
      [isModelADataset ? 'BASE_DATA' : 'BASE_MODEL']: plan.model,
      SEED: String(seed),
      ...Object.fromEntries(explicitHyperparameters.map(([name, value]) => [name.toUpperCase(), String(value)]))
    },
    data: [...(plan.job.data ?? []), ...sets.map(({ data }) => data)],
    source: { dir },
    output,
    waitMs: PROVIDER_WAIT_MS
  }
  const maxExampleBytes = Math.max(...sets.map(({ longestBytes = 0 }) => longestBytes))
  return (await node.submit(applyMemoryEstimate(plan, model, withTimeLimit(submission), maxExampleBytes))).job
}

/** Validates an uploaded file, and converts it to the built-in program's format if necessary. */
async function prepareExampleSet(
  files: ClientFiles,
  name: string,
  id: string,
  scratch: string,
  chat?: boolean
): Promise<ExampleSet> {
  const file = await uploadedFile(files, id, `${name}_file`)
  const target = async (): Promise<string> => {
    await makeFolder(scratch, 0o700)
    return join(scratch, `${name}.jsonl`)
  }
  const { path, findings } = await prepareExamples(file, target, { chat })
  const data = path === file.path ? { name, path } : { name, path, convertedFrom: file.path }
  return { data, longestBytes: findings.longestBytes }
}

/** Passes the time limit to the program, so that it can warn if it will not finish in time. */
export function withTimeLimit<Job extends { needs: { termMs: number }; env: Record<string, string> }>(job: Job): Job {
  return { ...job, env: { ...job.env, MAX_TIME_SECONDS: String(job.needs.termMs / 1000) } }
}

/** Refuses a combination in which vLLM would load the adapter without an error, but behave like the base model. */
function refuseIgnoredAdapter(command: readonly string[], model: ModelFiles | undefined): void {
  if (!/\bvllm/.test(command.join(' '))) return
  if (model === undefined)
    throw new Error(
      "vLLM ignores the adapters of some models, and Swarm cannot read this base model's config.json; give the service its model from a hub or a local directory, or use `swarm finetune` and `swarm serve MODEL --adapter DIR`"
    )
  const type = shapeOf(model)?.modelType ?? ''
  if (TEXT_ONLY_MODEL_TYPES.includes(type))
    throw new Error(
      `vLLM would ignore an adapter for the text part of a ${type} model; train it with \`swarm finetune\`, and serve it with \`swarm serve MODEL --adapter DIR\`, which merges it`
    )
}

/**
 * Applies the memory estimate. It is valid only for the built-in program, and only with the built-in requirements,
 * because custom requirements may lack bitsandbytes.
 */
function applyMemoryEstimate(
  plan: TuningPlan,
  model: ModelFiles | undefined,
  job: JobSubmission,
  longestBytes: number
): JobSubmission {
  if (model === undefined || plan.job.requirements !== undefined) return job
  const memory = trainingMemory(model, longestBytes, job.env)
  return memory === undefined ? job : withGpuSizing(job, memory)
}
