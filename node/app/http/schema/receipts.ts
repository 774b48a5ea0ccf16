/** Receipts as JSON. `envelope` holds the signed bytes in base64, from which all other fields are read. */
import * as z from 'zod'
import type { ReceiptVerdict, ReceiptView } from '../../../jobs/job.ts'
import type { GivenTaken } from '../../../jobs/receipts/given-taken.ts'
import { all, Count, EndCauseSchema } from './common.ts'

export type ReceiptJson = Omit<ReceiptView, 'bytes'> & { envelope: string }

export const ReceiptSchema: z.ZodType<ReceiptJson> = z.object({
  ...all(z.string(), 'id', 'job', 'provider', 'requester', 'dispute', 'envelope'),
  role: z.enum(['requester', 'provider', 'both']),
  ...all(
    Count,
    'attempt',
    'epoch',
    'startedAt',
    'endedAt',
    'unitMs',
    'signedUnitMs',
    'priceMicroPerGpuHour',
    'amountMicro'
  ),
  units: z.array(z.string()),
  cause: EndCauseSchema,
  signed: z.enum(['both', 'provider']),
  speed: z.object({ family: z.string(), gpu: z.string(), gpus: Count, stepsPerSecond: z.number() }).optional()
})

/** `next` is there if the query had a limit and there may be more. Pass it as `after` to get them. */
export const ReceiptsSchema = z.object({ receipts: z.array(ReceiptSchema), next: z.string().optional() })
export type ReceiptsJson = z.output<typeof ReceiptsSchema>

const ExchangedSchema = z.object({ leases: Count, unitMs: Count, amountMicro: Count })
export const GivenTakenSchema: z.ZodType<GivenTaken> = z.object({
  gave: ExchangedSchema,
  took: ExchangedSchema,
  days: z.array(z.object({ at: z.number(), gaveMs: Count, tookMs: Count }))
})
export const VerifySchema = z.object({ envelope: z.base64() })
export const VerdictSchema = z.object({
  valid: z.boolean(),
  problems: z.array(z.string()),
  receipt: ReceiptSchema.optional()
})

export function receiptJson({ bytes, ...fields }: ReceiptView): ReceiptJson {
  return { ...fields, envelope: Buffer.from(bytes).toString('base64') }
}

export function verdictJson({ valid, problems, receipt }: ReceiptVerdict): z.output<typeof VerdictSchema> {
  return { valid, problems, ...(receipt === undefined ? {} : { receipt: receiptJson(receipt) }) }
}
