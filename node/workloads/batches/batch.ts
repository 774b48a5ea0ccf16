/** The batch objects of OpenAI's API, with its field names. Times are in seconds. */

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

/** A validation error in the input file. */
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
  /** The model that the requests name. Null until the input file has been read. */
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
  /** Why the batch is currently waiting. This is a Swarm extension, which OpenAI's clients still display. */
  waits?: string
}

/** The content of `batch.json`. */
export interface BatchRecord {
  batch: Batch
  createdMs: number
  /** The digest of the API key that created the batch, or '' for local clients. */
  owner: string
  /**
   * The IDs of the result files. They are chosen in advance, so that a crash while publishing the files creates no
   * duplicates.
   */
  outputId: string
  errorId: string
  /** How long the result files are kept, in seconds. */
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
