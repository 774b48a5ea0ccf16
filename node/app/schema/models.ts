/** Quotes, and requests to serve or fine-tune a model from a hub. No field refers to a local file or a command. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { CurrencySchema } from '../../jobs/limit/schema.ts'

const Flag = z.string().max(256).optional()

const PricesSchema = z.array(z.object({ currency: CurrencySchema.optional(), lowestMicro: Count, highestMicro: Count }))

/** The prices that a form has shown. */
export const ShownPricesSchema = PricesSchema.max(256)
  .optional()
  .describe('those of an earlier quote or search, which then are the price ceiling')

/**
 * The fields other than `model` and `prices` are flags of `swarm serve` and `swarm finetune`, with values as on the
 * command line.
 */
const ModelSchema = z.strictObject({
  model: z.string().max(1024).startsWith('hf:', 'must be a model name such as hf:Qwen/Qwen3-0.6B'),
  name: Flag,
  gpus: Flag,
  acceptClaimed: z.literal(true).optional(),
  only: z.string().max(4096).optional(),
  forget: z.literal(true).optional(),
  prices: ShownPricesSchema
})

export const ServeModelSchema = ModelSchema.extend({ replicas: Flag, budget: Flag })

export const FinetuneSchema = ModelSchema.extend({
  file: z
    .string()
    .max(255)
    .regex(/^[^/\0]+$/, 'must be the name of a file in the upload'),
  chat: z.literal(true).optional(),
  epochs: Flag,
  maxCost: Flag,
  maxTime: Flag
})

/** Flags of `swarm run`, with values as on the command line. */
export const QuoteQuery = z.object({
  gpus: Flag,
  acceptClaimed: z.literal('true').optional(),
  nodes: Flag,
  maxTime: Flag,
  only: z.string().max(4096).optional()
})

export const JobQuoteSchema = z.object({
  prices: PricesSchema.describe('what the providers that fit ask per unit and hour; empty if none answered'),
  unitsPerJob: Count.optional(),
  isPriceCeiling: z.boolean().optional(),
  maxCostMicro: Count.optional(),
  maxTimeMs: Count.optional().describe('the time limit; absent for a service'),
  maxTimeBy: z.enum(['network', 'provider']).optional().describe('whose limit shortens the default `maxTimeMs`')
})

export const QuoteSchema = JobQuoteSchema.extend({
  summary: z.string().describe('what would be started'),
  warnings: z.array(z.string())
})

export const AgainQuoteSchema = JobQuoteSchema.extend({
  differences: z.array(z.string()).describe('what differs from the earlier job, or could not be compared')
})

export type JobQuote = z.infer<typeof JobQuoteSchema>
export type AgainQuote = z.infer<typeof AgainQuoteSchema>
export type Quote = z.infer<typeof QuoteSchema>
