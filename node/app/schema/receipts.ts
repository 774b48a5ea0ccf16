/** Receipts as JSON. `envelope` holds the signed bytes in base64, and all other fields are decoded from it. */
import * as z from 'zod'
import type { ReceiptVerdict, ReceiptView } from '../../jobs/job.ts'
import type { ReceiptSchema, ReceiptsSchema, VerdictSchema } from '../../jobs/job-schema.ts'
import type { Parties } from '../../jobs/people/parties.ts'

export type ReceiptJson = z.infer<typeof ReceiptSchema>

export type ReceiptsJson = z.output<typeof ReceiptsSchema>

export const VerifySchema = z.object({ envelope: z.base64() })

export function receiptJson({ bytes, ...fields }: ReceiptView): ReceiptJson {
  return { ...fields, envelope: Buffer.from(bytes).toString('base64') }
}

/** Like `receiptJson`, and adds the counterparty's name. */
export function namedReceiptJson(receipt: ReceiptView, parties: Parties): ReceiptJson {
  const counterparty = receipt.role === 'provider' ? receipt.requester : receipt.provider
  return { ...receiptJson(receipt), ...parties.knownAs(counterparty) }
}

export function verdictJson({ valid, problems, receipt }: ReceiptVerdict): z.output<typeof VerdictSchema> {
  return { valid, problems, ...(receipt === undefined ? {} : { receipt: receiptJson(receipt) }) }
}
