/** Services as a user asks for them, and as the API shows them. Times in `At` are wall clock, those in `Ms` durations. */
import { basename } from 'node:path'
import type * as z from 'zod'
import type { ProgramJob } from '../base/program-job.ts'
import type { ReplicaRange, ReplicaSetPlan, ReplicaSetSetup } from '../base/replicas/plan.ts'
import type { BatchSchema, ServiceSchema } from './schema.ts'

/** What a service runs, and how many times. */
export interface ServicePlan extends ReplicaSetPlan {
  /** The most requests that a replica gets at one time. */
  maxRequests: number
  /** How many of them its program answers at one time. The others wait, and keys take turns. Default: all */
  parallelRequests?: number | undefined
  /** Replicas that follow demand: another one starts if each has more requests than this. Default: see `scaling.ts`. */
  targetRequests?: number | undefined
  /** Replicas that follow demand: the last one ends after this time without a request, if none has to be kept. */
  idleMs?: number | undefined
  /** When all replicas end, so that the service rests. Default: when its user stops it. */
  endsAt?: number | undefined
  /** Absent if its model cannot be fine-tuned. */
  tuning?: TuningPlan | undefined
}

/** What can change while the replicas go on. */
export type ServiceChange = Partial<Pick<ServicePlan, 'replicas' | 'parallelRequests' | 'mayPause' | 'endsAt'>>

/** The content of `service.json`. */
export interface ServiceSetup extends ServicePlan, ReplicaSetSetup {
  /** Whether this program has ever answered. The one before is kept until then. */
  hasAnswered?: boolean
  /** The last change did not run, and this program took its place again. Absent after another change. */
  takenBack?: { generation: number; failure: string }
  /** Names of its models when a replica was last ready. Requests name them also while no replica runs. */
  models?: string[]
}

/** The least and the most replicas that a plan allows. */
export function rangeOf({ replicas }: Pick<ServicePlan, 'replicas'>): ReplicaRange {
  return typeof replicas === 'number' ? { min: replicas, max: replicas } : replicas
}

/** Whether its user has ended all replicas, and no request starts one. */
export function isResting(plan: Pick<ServicePlan, 'replicas'>): boolean {
  return rangeOf(plan).max === 0
}

/** A batch that a service is processing. */
export type BatchView = z.infer<typeof BatchSchema>

export type ServiceView = z.infer<typeof ServiceSchema>

/** How an engine gets an adapter. */
export const TuningEngine = {
  /** At run time by `/v1/load_lora_adapter`, as vLLM has it. */
  vllm: 'vllm',
  /** At run time by `/load_lora_adapter`. */
  sglang: 'sglang',
  /** Only when it starts, from the data set `adapters`. Each adapter replaces the replicas one by one. */
  restart: 'restart'
} as const
export type TuningEngine = (typeof TuningEngine)[keyof typeof TuningEngine]

/** What a service says about its fine-tuning: the section `fineTuning` of a service file. */
export interface TuningPlan {
  /** The base model: a data set of `job`, or a name at the Hugging Face Hub. */
  model: string
  engine: TuningEngine
  /** What trains. Its data sets are those of the base model. */
  job: ProgramJob
  /** Absolute path of a program that is used instead of Swarm's own. */
  program?: string | undefined
  /** Its content when the service was submitted. Absent in services of 0.5.0, like `base`. */
  programText?: string | undefined
  /** `baseOf` the plan before its model was pinned. */
  base?: string | undefined
}

/** Adapters only fit the model for which they were trained. */
export function baseOf({ model, job, base }: TuningPlan): string {
  const set = job.data?.find(({ name }) => name === model)
  return base ?? `${model} ${set?.path === undefined ? '' : basename(set.path)}`
}
