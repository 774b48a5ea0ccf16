/**
 * The configuration and API types of services. Fields that end in `At` are wall-clock times, and those that end in `Ms`
 * are durations.
 */
import { basename } from 'node:path'
import type * as z from 'zod'
import type { ProgramJob } from '../base/program-job.ts'
import type { ReplicaRange, ReplicaSetPlan, ReplicaSetSetup } from '../base/replicas/plan.ts'
import type { BatchSchema, ServiceSchema } from './schema.ts'

/** What a service runs, and on how many replicas. */
export interface ServicePlan extends ReplicaSetPlan {
  /** The maximum number of requests per replica, including queued ones. */
  maxRequests: number
  /**
   * How many of those a replica processes concurrently. The rest wait in a queue that is fair across API keys. Default:
   * all
   */
  parallelRequests?: number | undefined
  /** Autoscaling: the concurrency per replica above which another replica starts. Default: see `scaling.ts`. */
  targetRequests?: number | undefined
  /** Autoscaling: the last replica stops after this long without a request, if the minimum is zero. */
  idleMs?: number | undefined
  /** Autoscaling from zero: the hours in which a replica is kept ready, or `auto`. */
  warm?: string | undefined
  /** The zone of those hours, if its user is on another machine. Default: this machine's. */
  timeZone?: string | undefined
  /** When the service scales to zero. Default: it runs until the user stops it. */
  endsAt?: number | undefined
  /** Absent if its model cannot be fine-tuned. */
  tuning?: TuningPlan | undefined
}

/** The settings that can change without restarting replicas. `mayPause` allows downtime during an update. */
export type ServiceChange = Partial<Pick<ServicePlan, 'replicas' | 'parallelRequests' | 'mayPause' | 'endsAt'>>

/** The content of `service.json`. */
export interface ServiceSetup extends ServicePlan, ReplicaSetSetup {
  /**
   * Whether this generation (version of the service) has ever responded. The previous one is kept for rollback until
   * then.
   */
  hasAnswered?: boolean
  /** Set if the last update failed and was rolled back to this setup. The next update clears it. */
  takenBack?: { generation: number; failure: string }
  /** The model names from when a replica was last ready. Requests can use them even while no replica runs. */
  models?: string[]
  /** The context lengths that this generation last reported, by model and service name. */
  contextLengths?: Readonly<Record<string, number>>
  /** For each hour of the day, when it last began and then had a request. `--warm auto` uses them. */
  usedHours?: readonly number[] | undefined
}

/** The minimum and maximum replica count of a plan. */
export function rangeOf({ replicas }: Pick<ServicePlan, 'replicas'>): ReplicaRange {
  return typeof replicas === 'number' ? { min: replicas, max: replicas } : replicas
}

/** Whether the user has scaled the service to zero, so that requests do not start a replica. */
export function isScaledToZeroByUser(plan: Pick<ServicePlan, 'replicas'>): boolean {
  return rangeOf(plan).max === 0
}

/** A batch that a service is processing. */
export type BatchView = z.infer<typeof BatchSchema>

export type ServiceView = z.infer<typeof ServiceSchema>

/** How an engine loads a LoRA adapter. */
export const TuningEngine = {
  /** At run time, through vLLM's `/v1/load_lora_adapter`. */
  vllm: 'vllm',
  /** At run time, through `/load_lora_adapter`. */
  sglang: 'sglang',
  /** Only at startup, from the dataset `adapters`. Each new adapter causes a rolling restart. */
  restart: 'restart'
} as const
export type TuningEngine = (typeof TuningEngine)[keyof typeof TuningEngine]

/** The `fineTuning` section of a service file. */
export interface TuningPlan {
  /** The base model: a dataset of `job`, or a name on the Hugging Face Hub. */
  model: string
  engine: TuningEngine
  /** The training job. Its datasets hold the base model. */
  job: ProgramJob
  /** The absolute path of a custom training script, used instead of Swarm's own. */
  program?: string | undefined
  /** The script's content when the service was submitted. If it was not recorded, `program` is read. */
  programText?: string | undefined
  /** The result of `baseOf` before the model was pinned. */
  base?: string | undefined
}

/** Identifies the base model, since an adapter works only with the model that it was trained on. */
export function baseOf({ model, job, base }: TuningPlan): string {
  const dataset = job.data?.find(({ name }) => name === model)
  return base ?? `${model} ${dataset?.path === undefined ? '' : basename(dataset.path)}`
}
