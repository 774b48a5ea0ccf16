/** Schemas of the usage report of a managed network: between nodes, and in the API. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { PEER_ID } from '../../core/text/peer-id.ts'

const MAX_PEOPLE = 10_000
export const MAX_TOKEN_MACHINES = 500

const Name = z.string().max(256)
const GpuTime = {
  gpuMs: Count.describe('GPUs × milliseconds within the period'),
  runningGpuMs: Count.describe('the part of `gpuMs` that belongs to jobs that still run')
}
const Machine = {
  peer: z.string(),
  name: z.string().describe('what the machine calls itself; empty if unknown'),
  owner: z.string().describe('the member whose machine it is, or whose join token it used')
}

export const PeriodSchema = z.object({ fromAt: Count, toAt: Count })

/** One machine's answer. */
export const UsageAnswerSchema = z.object({
  name: Name,
  hasEverybody: z.boolean(),
  people: z.array(z.object({ person: Name, ...GpuTime })).max(MAX_PEOPLE),
  /** The machines that use its join tokens. They are not on the member list. */
  tokenMachines: z.array(z.object({ peer: z.string().regex(PEER_ID), name: Name })).max(MAX_TOKEN_MACHINES),
  departedTokenMachines: Count
})

export const NetworkUsageSchema = z.object({
  ...PeriodSchema.shape,
  onlyOf: z.string().optional().describe('the one person in the report, unless this node is an admin'),
  ...GpuTime,
  people: z.array(z.object({ person: z.string(), ...GpuTime })).describe('the largest first'),
  machines: z
    .array(z.object({ ...Machine, ...GpuTime, people: z.array(z.object({ person: z.string(), ...GpuTime })) }))
    .describe('those whose GPUs were used, the largest first'),
  missing: z
    .array(
      z.object({
        ...Machine,
        reason: z
          .enum(['no-answer', 'refused', 'only-yours', 'removed'])
          .describe('`only-yours`: it told an admin only her own use')
      })
    )
    .describe('the machines whose use is not counted'),
  departedTokenMachines: Count.describe(
    'machines that used a join token in the period, and have left with their histories'
  )
})

export type Period = z.infer<typeof PeriodSchema>
export type UsageAnswer = z.infer<typeof UsageAnswerSchema>
export type NetworkUsage = z.infer<typeof NetworkUsageSchema>
export type PersonUsage = NetworkUsage['people'][number]
export type MissingMachine = NetworkUsage['missing'][number]
export type GpuTime = Pick<PersonUsage, 'gpuMs' | 'runningGpuMs'>
