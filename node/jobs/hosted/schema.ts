/** API schemas of a provider's history. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'
import { KnownAsSchema } from '../people/schema.ts'

/** The jobs that this provider missed because of its price. */
export const MissedSchema = z.object({
  jobs: Count,
  withoutLimit: Count.optional().describe("those of them that could spend nothing in the price's unit"),
  bestMicro: Count.describe(
    "the highest price per GPU hour that one would have paid, in millionths of the price's unit"
  )
})

/** Whose use a lease was. Records of earlier releases have neither field. */
const AttributionSchema = z.object({
  network: z.string().optional().describe("the ID of the managed network in which it ran, or another network's name"),
  member: z.string().optional().describe('in a managed network, the person whose use it was')
})
export type Attribution = z.infer<typeof AttributionSchema>

/** The stored record of one lease that ran on this provider. */
export const HostedJobSchema = z.object({
  ...all(z.string(), 'job', 'name', 'requester'),
  ...AttributionSchema.shape,
  cause: z.string().describe('such as `succeeded`'),
  ...all(Count, 'attempt', 'startedAt', 'endedAt'),
  ranMs: Count.describe('duration of the lease, without the time that it was suspended'),
  amountMicro: Count.describe('in millionths of a credit'),
  money: z.object({ micro: Count, currency: z.string() }).optional().describe('the amount of a lease in a currency'),
  gpus: z.array(z.string()).describe('GPU models; empty for a CPU-only job'),
  cpuMs: z.number().optional(),
  memoryMib: z.number().optional().describe('peak usage'),
  diskMib: z.number().optional(),
  receivedBytes: Count.optional(),
  sentBytes: Count.optional()
})

/** A hosted job as the API returns it, with the requester's name. */
export const HostedSchema = HostedJobSchema.extend({
  friend: z.string().optional().describe("the requester's name, if a friend"),
  knownAs: KnownAsSchema
})

/** A web host that this provider contacted on behalf of a job. */
export const ContactedSchema = z.object({
  ...all(z.string(), 'job', 'requester', 'host'),
  ...all(Count, 'attempt', 'firstAt', 'receivedBytes', 'sentBytes'),
  friend: z.string().optional(),
  knownAs: KnownAsSchema
})
