/** Schemas of how busy GPUs, cores and memory are. */
import * as z from 'zod'
import { type Idle, IdleReason } from '../../../core/usage/idle.ts'
import { StepTimesSchema } from '../../../core/usage/step-times.ts'
import type { Levels, MemberUsage, UsageMeter, UsageSeries } from '../../../core/usage/view.ts'
import { all } from './common.ts'

const LevelsSchema: z.ZodType<Levels> = z.object({
  ...all(z.number().optional(), 'utilisationPct', 'memoryMib', 'temperatureC', 'powerW')
})

const Values = z.array(z.number().nullable()).optional()

const SeriesSchema: z.ZodType<UsageSeries> = z.object({
  startAt: z.number(),
  everyMs: z.number(),
  ...all(Values, 'utilisationPct', 'memoryMib', 'temperatureC', 'powerW')
})

export const MeterSchema: z.ZodType<UsageMeter> = z.object({
  unit: z.string(),
  model: z.string(),
  memoryTotalMib: z.number().optional(),
  now: LevelsSchema,
  mean: LevelsSchema,
  peak: LevelsSchema,
  series: SeriesSchema.optional()
})

export const MemberUsageSchema: z.ZodType<MemberUsage> = z.object({
  peer: z.string(),
  meters: z.array(MeterSchema),
  stepTimes: StepTimesSchema.optional()
})

export const IdleSchema: z.ZodType<Idle> = z.object({
  reason: z.enum(IdleReason),
  peers: z.array(z.string()),
  busy: z.array(z.string()),
  idleMs: z.number(),
  dataPct: z.number().optional()
})
