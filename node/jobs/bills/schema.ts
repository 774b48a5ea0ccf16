/** API schemas of statements and earnings. Amounts are millionths of their currency. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'

const Month = z.string().regex(/^\d{4}-(0[1-9]|1[0-2])$/, 'a month such as 2026-12')
/** Restricted to printable ASCII, because these fields come from an untrusted file and appear in error messages. */
const PrintableText = z.string().regex(/^[!-~]*$/, 'printable ASCII')

export const StatementLineSchema = z.object({
  ...all(PrintableText, 'id', 'job', 'provider', 'requester', 'currency'),
  ...all(Count, 'endedAt', 'unitMs', 'priceMicroPerGpuHour', 'amountMicro'),
  dispute: z.string(),
  envelope: z.string().describe('the signed receipt in base64')
})

export const TotalSchema = z.object({
  currency: z.string(),
  ...all(Count, 'providedMicro', 'usedMicro'),
  netMicro: z.number().int().describe('provided less used: if it is positive, the other side pays')
})

export const StatementSchema = z.object({
  version: z.literal(1),
  id: z.string().describe('the same for all statements that bill the same receipts'),
  month: Month.describe('in which the leases ended, in UTC'),
  issuer: z.string().describe('peer ID of the node that wrote it'),
  name: z.string().describe('what the issuer calls the other side'),
  peers: z.array(z.string()).describe('the machines of the other side'),
  totals: z.array(TotalSchema).describe("of `receipts`, from the issuer's side"),
  receipts: z.array(StatementLineSchema).describe('countersigned and not yet paid; only these are billed'),
  paid: z.array(StatementLineSchema).describe('paid with an earlier statement'),
  disputed: z.array(StatementLineSchema),
  unsigned: z.array(StatementLineSchema).describe('signed only by their provider')
})

export const StatementQuery = z.strictObject({ who: z.string().min(1), month: Month.optional() })

export const StatementsQuery = StatementQuery.omit({ who: true })

export const StatementsSchema = z.object({ month: Month, statements: z.array(StatementSchema) })

export const MarkSchema = z.strictObject({ statement: StatementSchema, paid: z.boolean() })

const Summary = z.object({
  name: z.string().describe('what this node calls the other side'),
  totals: z.array(TotalSchema).describe("from this node's side")
})

export const StatementCheckResultSchema = Summary.extend({
  valid: z.boolean(),
  problems: z.array(z.string()),
  warnings: z.array(z.string())
})

export const StatementMarkResultSchema = Summary.extend({
  changed: Count.describe('number of receipts whose mark has changed')
})

export const EarningsSchema = z.object({
  months: z
    .array(
      z.object({
        month: z.string(),
        ...all(Count.describe('paid or not'), 'providedMs', 'usedMs'),
        money: z.array(
          z.object({
            currency: z.string(),
            ...all(Count, 'earnedMicro', 'spentMicro'),
            receivableMicro: Count.describe('what others owe by statement'),
            payableMicro: Count.describe('what this node owes by statement'),
            claimedMicro: Count.describe('claimed from payment channels in this month')
          })
        )
      })
    )
    .describe('in UTC, the oldest first; test tokens are left out'),
  unpaid: z
    .array(Summary.extend({ month: z.string(), peers: z.array(z.string()).describe('the machines of the other side') }))
    .describe('what a statement would bill now'),
  hasTestTokens: z.boolean().describe('whether any lease was paid with test tokens')
})
