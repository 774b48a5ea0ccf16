/** How long the steps of a multi-node torch script compute and wait, as `node/python/_swarm_timing` measures it. */
import * as z from 'zod'

/** Sums over some steps. `sentBytes` is that of the whole member. */
export interface StepPeriod {
  steps: number
  computeMs: number
  waitMs: number
  sentBytes: number
}

/** What one process has measured. */
export interface StepTimes {
  rank: number
  world: number
  /** `other` includes FSDP and ZeRO. `pipeline`: no DDP, and point-to-point messages. */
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
  /** Of the last 15 steps. */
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
