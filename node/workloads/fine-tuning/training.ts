/** Submits the Swarm job that trains an adapter. */
import { copyFile, cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Adapters, TunedServices } from './adapters.ts'
import { asPrivateAs } from '../base/privacy.ts'
import { trainingName } from '../serving/training-privacy.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import type { TuningPlan } from '../serving/setup.ts'
import { describeBase } from './base-model.ts'
import { longestLine } from './examples.ts'
import { trainingMemory } from './memory.ts'
import { sized } from './sizing.ts'
import type { JobFolder } from './job-folder.ts'
import type { TuningRecord } from './tuning-job.ts'
import type { ClientFiles } from '../client-files/client-files.ts'

/** The program that trains unless the service names another one, and what it needs. */
export const PROGRAM_FOLDER = fileURLToPath(new URL('program', import.meta.url))
/** How long a job looks for providers while all are busy. */
const WAIT_MS = 86_400_000

export type TrainingNode = Pick<SwarmNode, 'submit' | 'wait' | 'jobs' | 'events' | 'result' | 'stop'> & {
  data: Pick<SwarmNode['data'], 'describe'>
}

/** What all fine-tuning jobs of a node use. */
export interface TuningParts {
  node: TrainingNode
  services: TunedServices
  files: ClientFiles
  adapters: Adapters
}

/** Submits the job, unless a crash has only kept its id from being saved. */
export async function submitTraining(
  { node, services, files }: TuningParts,
  folder: JobFolder,
  { job: { hyperparameters, seed, training_file, validation_file }, service: name }: TuningRecord
): Promise<JobId> {
  const output = join(folder.dir, 'result')
  const earlier = node.jobs().find((job) => job.output === output)
  if (earlier !== undefined) return earlier.job
  const service = services.get(name)
  const plan = service?.setup.tuning
  if (service === undefined || plan === undefined) throw new Error(`the service ${name} can no longer be fine-tuned`)
  const dir = join(folder.dir, 'program')
  await makeFolder(dir, 0o700)
  // An edited copy of `finetune.py` imports the modules beside it.
  await cp(PROGRAM_FOLDER, dir, { recursive: true })
  if (plan.programText !== undefined) await writeFile(join(dir, 'finetune.py'), plan.programText)
  else if (plan.program !== undefined) await copyFile(plan.program, join(dir, 'finetune.py'))
  const isData = plan.job.data?.some(({ name }) => name === plan.model) === true
  const chosen = Object.entries(hyperparameters).filter(([, value]) => value !== 'auto')
  const job = asPrivateAs(service.setup.job, plan.job)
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
    data: [
      ...(plan.job.data ?? []),
      { name: 'training', path: files.path(training_file) },
      ...(validation_file === null ? [] : [{ name: 'validation', path: files.path(validation_file) }])
    ],
    source: { dir },
    output,
    waitMs: WAIT_MS
  }
  const examples = [training_file, validation_file ?? []].flat().map((id) => files.path(id))
  return (await node.submit(await sizedFor(node, plan, withTimeLimit(submission), examples))).job
}

/** Lets the program warn if it will not finish in time. */
export function withTimeLimit<Job extends { needs: { termMs: number }; env: Record<string, string> }>(job: Job): Job {
  return { ...job, env: { ...job.env, MAX_TIME_SECONDS: String(job.needs.termMs / 1000) } }
}

/** The estimate holds only for Swarm's own program, and other requirements may lack bitsandbytes. */
async function sizedFor(
  node: TrainingNode,
  plan: TuningPlan,
  job: JobSubmission,
  examples: string[]
): Promise<JobSubmission> {
  if (plan.program !== undefined || plan.job.requirements !== undefined || job.needs.gpus === undefined) return job
  const model = await describeBase(node.data, plan)
  if (model === undefined) return job
  const longest = Math.max(...(await Promise.all(examples.map(async (file) => longestLine(await readFile(file))))))
  const memory = trainingMemory(model, longest, job.env)
  return memory === undefined ? job : sized(job, memory)
}
