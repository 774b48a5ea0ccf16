/** API schemas of GPU, CPU and memory utilization. */
import * as z from 'zod'
import { all } from '../schema.ts'
import { IdleReason } from './idle-reason.ts'
import { StepTimesSchema } from './step-times.ts'

export const UsageSampleSchema = z.object({
  ...all(z.number().optional(), 'utilisationPct', 'memoryMib', 'temperatureC', 'powerW')
})

export const SeriesSchema = z.object({
  startAt: z.number().describe('when the first sample starts'),
  everyMs: z.number().describe('interval between samples'),
  ...all(z.array(z.number().nullable()).optional(), 'utilisationPct', 'memoryMib', 'temperatureC', 'powerW')
})

export const MeterSchema = z.object({
  unit: z.string(),
  model: z.string().describe('such as `rtx4090`, or `cpu`'),
  memoryTotalMib: z.number().optional(),
  ...all(UsageSampleSchema, 'now', 'mean', 'peak'),
  series: SeriesSchema.optional().describe('absent for old jobs with very many GPUs')
})

export const MemberUsageSchema = z.object({
  peer: z.string(),
  meters: z.array(MeterSchema),
  stepTimes: StepTimesSchema.optional().describe("of the member's slowest process, in multi-node PyTorch training")
})

export const IdleSchema = z.object({
  reason: z.enum(IdleReason),
  peers: z.array(z.string()).describe('members whose GPUs are idle'),
  busy: z.array(z.string()).describe('members whose GPUs are busy'),
  idleMs: z.number().describe('how long all of `peers` have been idle'),
  dataPct: z.number().optional().describe('with the reason `data`: download progress of the slowest member')
})

export const MachineUsageSchema = z.object({ meters: z.array(MeterSchema) })
