/** API schemas of the totals of receipts. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'

export const ExchangedSchema = z.object({
  ...all(Count, 'leases', 'unitMs'),
  amountMicro: Count.describe('credits only')
})

export const GivenTakenSchema = z.object({
  gave: ExchangedSchema,
  took: ExchangedSchema,
  days: z
    .array(z.object({ at: z.number(), gaveMs: Count, tookMs: Count }))
    .describe('only days with usage; `at` is the start of the day in local time')
})

export const ReputationSchema = z.object({
  gaveMs: Count.describe('all compute that this machine has provided, in time of the reference GPU'),
  roomMs: Count.describe('how much it can use with priority over strangers'),
  providers: Count.describe('number of providers that give it this priority')
})
