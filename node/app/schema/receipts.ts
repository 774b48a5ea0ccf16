/** Receipts as JSON. `envelope` holds the signed bytes in base64, from which all other fields are read. */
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

/** With the name of the other side. */
export function namedReceiptJson(receipt: ReceiptView, parties: Parties): ReceiptJson {
  const other = receipt.role === 'provider' ? receipt.requester : receipt.provider
  return { ...receiptJson(receipt), ...parties.knownAs(other) }
}

export function verdictJson({ valid, problems, receipt }: ReceiptVerdict): z.output<typeof VerdictSchema> {
  return { valid, problems, ...(receipt === undefined ? {} : { receipt: receiptJson(receipt) }) }
}
