/** Fine-tuning jobs as OpenAI's API shows them. Times are seconds, and names are those of the API. */
import type { CreateRequest } from './create-request.ts'
import type { Unfinished } from './unfinished.ts'
import type { Cost } from '../../jobs/costs/job-cost.ts'
import type { PriceRange } from '../../../protocol/payment/prices.ts'

export const TuningStatus = {
  validating: 'validating_files',
  queued: 'queued',
  running: 'running',
  succeeded: 'succeeded',
  failed: 'failed',
  cancelled: 'cancelled'
} as const
export type TuningStatus = (typeof TuningStatus)[keyof typeof TuningStatus]

export interface TuningJob {
  object: 'fine_tuning.job'
  id: string
  created_at: number
  finished_at: number | null
  model: string
  fine_tuned_model: string | null
  organization_id: string
  status: TuningStatus
  training_file: string
  validation_file: string | null
  result_files: string[]
  trained_tokens: number | null
  error: { code: string; message: string; param: string | null } | null
  /** `auto` leaves the choice to the program that trains. */
  hyperparameters: CreateRequest['hyperparameters']
  method: { type: 'supervised'; supervised: Pick<CreateRequest, 'hyperparameters'> }
  seed: number
  estimated_finish: number | null
  integrations: never[]
  metadata: Record<string, string> | null
  /** Not in OpenAI's API: why the job does not go on at the moment, such as a full disk. */
  waits?: string
  /** Not in OpenAI's API: how far a stopped job got. Its adapter is listed as a checkpoint. */
  unfinished?: Unfinished
  /** Not in OpenAI's API: these four are as for a Swarm job. */
  prices?: PriceRange[]
  unitsPerJob?: number
  isPriceCeiling?: boolean
  maxCostMicro?: number
  cost?: Cost[]
}

export interface TuningEvent {
  object: 'fine_tuning.job.event'
  id: string
  created_at: number
  level: 'info' | 'warn' | 'error'
  message: string
  type: 'message' | 'metrics'
  data: Record<string, number | null> | null
}

export interface TuningCheckpoint {
  object: 'fine_tuning.job.checkpoint'
  id: string
  created_at: number
  fine_tuned_model_checkpoint: string
  fine_tuning_job_id: string
  metrics: { step: number; train_loss?: number; valid_loss?: number }
  step_number: number
}

/** What is kept of a job besides what clients see. */
export interface TuningRecord {
  job: TuningJob
  createdMs?: number
  service: string
  suffix: string
  /** The base model, by which an adapter is known to fit. */
  base: string
  /** The job that trains, once it is submitted. */
  swarmJob?: string
  /** It was cancelled, and its program may still return an adapter. */
  awaitsAdapter?: boolean
  checkpoints: TuningCheckpoint[]
  /** The adapters by the names of their models, each with its folder in `adapters`. */
  adapters: Record<string, string>
}

export function hasEnded({ status }: TuningJob): boolean {
  return status === 'succeeded' || status === 'failed' || status === 'cancelled'
}

/** `ft:chat:support:1a2b3c4d`, as OpenAI names its models. */
export function modelName({ id }: TuningJob, service: string, suffix: string): string {
  return `ft:${service}:${suffix}:${id.slice(-8)}`
}
