/**
 * The compute and wait times of a multi-node PyTorch script's training steps, as measured by
 * `node/python/_swarm_timing`.
 */
import * as z from 'zod'

/** Totals over several steps. `sentBytes` covers the whole member, not just this process. */
export interface StepPeriod {
  steps: number
  computeMs: number
  waitMs: number
  sentBytes: number
}

/** What one process has measured. */
export interface StepTimes {
  rank: number
  /** The world size: the total number of ranks. */
  world: number
  /** `other` includes FSDP and ZeRO. `pipeline` means point-to-point messages without DDP. */
  strategy: 'ddp' | 'compressed' | 'local' | 'pipeline' | 'other'
  /** 0 without DDP. */
  gradientBytes: number
  /** Whether DDP is being constructed. */
  isStarting: boolean
  total: StepPeriod
  /** The steps of about the last 30 s. */
  recent: StepPeriod
  /** The unfinished step. */
  current: StepPeriod
  /** The median compute time of the last 15 steps. */
  medianComputeMs: number
}

const Amount = z.number().min(0).max(Number.MAX_SAFE_INTEGER)
const Count = z.int().min(0)
const PeriodSchema = z.object({ steps: Count, computeMs: Amount, waitMs: Amount, sentBytes: Amount })

export const StepTimesSchema: z.ZodType<StepTimes> = z.object({
  rank: Count,
  world: Count,
  strategy: z.enum(['ddp', 'compressed', 'local', 'pipeline', 'other']),
  gradientBytes: Amount,
  isStarting: z.boolean(),
  total: PeriodSchema,
  recent: PeriodSchema,
  current: PeriodSchema,
  medianComputeMs: Amount
})
