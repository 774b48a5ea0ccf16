/** Submits the Swarm job that trains an adapter. */
import { copyFile, cp, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { given } from '../../core/given.ts'
import type { RequestedData } from '../../files/data/own-sets.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Adapters, TunedServices } from './adapters.ts'
import { asPrivateAs } from '../base/privacy.ts'
import { trainingName } from '../serving/training-privacy.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import type { TuningPlan } from '../serving/setup.ts'
import { describeBase } from './base-model.ts'
import { prepareExamples } from './data/prepare.ts'
import { uploadedFile } from './examples.ts'
import { type ModelFiles, trainingMemory } from './memory.ts'
import { LOADED_AS_TEXT, shapeOf } from './model-shape.ts'
import { sized } from './sizing.ts'
import type { JobFolder } from './job-folder.ts'
import type { TuningRecord } from './tuning-job.ts'
import type { ClientFiles } from '../client-files/client-files.ts'

/** The program that trains unless the service names another one, and what it needs. */
export const PROGRAM_FOLDER = fileURLToPath(new URL('program', import.meta.url))
/** How long a job looks for providers while all are busy. */
const WAIT_MS = 86_400_000

export type TrainingNode = Pick<SwarmNode, 'submit' | 'wait' | 'jobs' | 'events' | 'result' | 'stop' | 'costs'> & {
  data: Pick<SwarmNode['data'], 'describe'>
}

/** What all fine-tuning jobs of a node use. */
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

/** Submits the job, unless a crash has only kept its id from being saved. */
export async function submitTraining(parts: TuningParts, folder: JobFolder, record: TuningRecord): Promise<JobId> {
  const scratch = join(folder.dir, 'converted')
  try {
    return await submit(parts, folder, record, scratch)
  } finally {
    // The node has its own copies by now.
    await rm(scratch, { recursive: true, force: true })
  }
}

async function submit(
  { node, services, files }: TuningParts,
  folder: JobFolder,
  { job: { hyperparameters, seed, training_file, validation_file }, service: name }: TuningRecord,
  scratch: string
): Promise<JobId> {
  const output = join(folder.dir, 'result')
  const earlier = node.jobs().find((job) => job.output === output)
  if (earlier !== undefined) return earlier.job
  const service = services.get(name)
  const plan = service?.setup.tuning
  if (service === undefined || plan === undefined) throw new Error(`the service ${name} can no longer be fine-tuned`)
  const model = plan.program === undefined ? await describeBase(node.data, plan) : undefined
  refuseIgnoredAdapter(service.setup.job.command, model)
  const dir = join(folder.dir, 'program')
  await makeFolder(dir, 0o700)
  // An edited copy of `finetune.py` imports the modules beside it.
  await cp(PROGRAM_FOLDER, dir, { recursive: true })
  if (plan.programText !== undefined) await writeFile(join(dir, 'finetune.py'), plan.programText)
  else if (plan.program !== undefined) await copyFile(plan.program, join(dir, 'finetune.py'))
  const isData = plan.job.data?.some(({ name }) => name === plan.model) === true
  const chosen = Object.entries(hyperparameters).filter(([, value]) => value !== 'auto')
  const job = asPrivateAs(service.setup.job, plan.job)
  const ids = Object.entries({ training: training_file, ...given({ validation: validation_file ?? undefined }) })
  const sets: ExampleSet[] = []
  for (const [set, id] of ids)
    sets.push(
      plan.program === undefined
        ? await prepared(files, set, id, scratch)
        : { data: { name: set, path: files.path(id) } }
    )
  const submission: JobSubmission = {
    ...job,
    origin: { ...job.origin, pins: service.setup.job.origin?.pins, results: [folder.adapter('')] },
    requirements: plan.job.requirements ?? join(PROGRAM_FOLDER, 'requirements.txt'),
    name: trainingName(name),
    env: {
      // Such as a token for the Hugging Face Hub.
      ...(await service.variables()),
      [isData ? 'BASE_DATA' : 'BASE_MODEL']: plan.model,
      SEED: String(seed),
      ...Object.fromEntries(chosen.map(([name, value]) => [name.toUpperCase(), String(value)]))
    },
    data: [...(plan.job.data ?? []), ...sets.map(({ data }) => data)],
    source: { dir },
    output,
    waitMs: WAIT_MS
  }
  const longest = Math.max(...sets.map(({ longestBytes = 0 }) => longestBytes))
  return (await node.submit(sizedFor(plan, model, withTimeLimit(submission), longest))).job
}

/** A file as Swarm's own program reads it. */
async function prepared(files: ClientFiles, name: string, id: string, scratch: string): Promise<ExampleSet> {
  const file = await uploadedFile(files, id, `${name}_file`)
  const { path, findings } = await prepareExamples(file, async () => {
    await makeFolder(scratch, 0o700)
    return join(scratch, `${name}.jsonl`)
  })
  const data = path === file.path ? { name, path } : { name, path, convertedFrom: file.path }
  return { data, longestBytes: findings.longestBytes }
}

/** Lets the program warn if it will not finish in time. */
export function withTimeLimit<Job extends { needs: { termMs: number }; env: Record<string, string> }>(job: Job): Job {
  return { ...job, env: { ...job.env, MAX_TIME_SECONDS: String(job.needs.termMs / 1000) } }
}

/** vLLM loads such an adapter without an error, and then answers like the base model. */
function refuseIgnoredAdapter(command: readonly string[], model: ModelFiles | undefined): void {
  const type = (model && shapeOf(model))?.modelType ?? ''
  if (LOADED_AS_TEXT.includes(type) && /\bvllm/.test(command.join(' ')))
    throw new Error(
      `vLLM would ignore an adapter for the text part of a ${type} model; train it with \`swarm finetune\`, and serve it with \`swarm serve MODEL --adapter DIR\`, which merges it`
    )
}

/** The estimate holds only for Swarm's own program, and other requirements may lack bitsandbytes. */
function sizedFor(
  plan: TuningPlan,
  model: ModelFiles | undefined,
  job: JobSubmission,
  longestBytes: number
): JobSubmission {
  if (model === undefined || plan.job.requirements !== undefined) return job
  const memory = trainingMemory(model, longestBytes, job.env)
  return memory === undefined ? job : sized(job, memory)
}
