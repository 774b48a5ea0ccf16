/** Batches as OpenAI's API shows them. Times are seconds, and names are those of the API. */

export const BatchStatus = {
  validating: 'validating',
  failed: 'failed',
  inProgress: 'in_progress',
  finalizing: 'finalizing',
  completed: 'completed',
  expired: 'expired',
  cancelling: 'cancelling',
  cancelled: 'cancelled'
} as const
export type BatchStatus = (typeof BatchStatus)[keyof typeof BatchStatus]

/** What is wrong with the input file. */
export interface BatchError {
  code: string
  message: string
  param: string | null
  line: number | null
}

export interface RequestCounts {
  total: number
  completed: number
  failed: number
}

export interface Usage {
  input_tokens: number
  input_tokens_details: { cached_tokens: number }
  output_tokens: number
  output_tokens_details: { reasoning_tokens: number }
  total_tokens: number
}

export interface Batch {
  id: string
  object: 'batch'
  endpoint: string
  /** As it stands in the lines. Null until they are read. */
  model: string | null
  errors: { object: 'list'; data: BatchError[] } | null
  input_file_id: string
  completion_window: string
  status: BatchStatus
  output_file_id: string | null
  error_file_id: string | null
  created_at: number
  in_progress_at: number | null
  expires_at: number
  finalizing_at: number | null
  completed_at: number | null
  failed_at: number | null
  expired_at: number | null
  cancelling_at: number | null
  cancelled_at: number | null
  request_counts: RequestCounts
  usage: Usage
  metadata: Record<string, string> | null
  /** Why it does nothing at the moment. OpenAI has no such field, and its clients show it all the same. */
  waits?: string
}

/** The content of `batch.json`. */
export interface BatchRecord {
  batch: Batch
  createdMs?: number
  /** The checksum of the key with which it came: '' for programs of this machine. */
  owner: string
  /** The ids that the files with results will have. So a crash while they are put in place leaves no second ones. */
  outputId: string
  errorId: string
  /** How long these files are kept. */
  keptS: number
}

export const NO_USAGE: Usage = {
  input_tokens: 0,
  input_tokens_details: { cached_tokens: 0 },
  output_tokens: 0,
  output_tokens_details: { reasoning_tokens: 0 },
  total_tokens: 0
}

export function hasEnded({ status }: Pick<Batch, 'status'>): boolean {
  return status === 'failed' || status === 'completed' || status === 'expired' || status === 'cancelled'
}
