/** API schemas of the monthly limit. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { parseAmount } from '../../core/text/money.ts'

export const CurrencySchema = z
  .string()
  .refine((text) => parseAmount(`0${text}`)?.currency === text, 'must be a currency like USD')

export const MoneySchema = z.object({
  micro: Count.max(1e15 - 1).describe('in millionths of the currency'),
  currency: CurrencySchema
})

export const SetLimitSchema = z.object({ limit: MoneySchema.nullable() })

export const LimitSchema = z.object({
  month: z.string().describe('the current month in UTC, such as `2026-12`'),
  limit: MoneySchema.optional().describe('absent if jobs may spend no money'),
  spent: z
    .array(MoneySchema)
    .describe("this month's vouchers, and the leases billed by statement that ended in it or are still open")
})
