/** The fine-tuning objects of OpenAI's API, with its field names. Times are in seconds. */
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
  /** With `auto`, the training program chooses the value. */
  hyperparameters: CreateRequest['hyperparameters']
  method: { type: 'supervised'; supervised: Pick<CreateRequest, 'hyperparameters'> }
  seed: number
  estimated_finish: number | null
  integrations: never[]
  metadata: Record<string, string> | null
  /** Not in OpenAI's API: prompts and completions are trained as conversations. */
  chat?: true
  /** Not in OpenAI's API: why the job is currently blocked, such as a full disk. */
  waits?: string
  /** Not in OpenAI's API: how far a stopped job got. Its adapter is listed as a checkpoint. */
  unfinished?: Unfinished
  /** Not in OpenAI's API: the price and cost fields, with the same meaning as for a Swarm job. */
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

/** The stored record of a job: the API object, plus internal state. */
export interface TuningRecord {
  job: TuningJob
  createdMs: number
  service: string
  suffix: string
  /** Identifies the base model, to check that an adapter still matches its service. */
  base: string
  /** The ID of the Swarm job that does the training, once it is submitted. */
  swarmJob?: string
  /** True if the job was cancelled, but its program may still return an adapter. */
  awaitsAdapter?: boolean
  checkpoints: TuningCheckpoint[]
  /** Maps each model name to its adapter's subdirectory in `adapters`. */
  adapters: Record<string, string>
}

export function hasEnded({ status }: TuningJob): boolean {
  return status === 'succeeded' || status === 'failed' || status === 'cancelled'
}

/** A fine-tuned model's name in OpenAI's style, such as `ft:chat:support:1a2b3c4d`. */
export function modelName({ id }: TuningJob, service: string, suffix: string): string {
  return `ft:${service}:${suffix}:${id.slice(-8)}`
}
