/** A billing statement: what two users owe each other for one month, with the receipts that prove it. */
import { createHash } from 'node:crypto'
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { monthOf, TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import type { ReceiptView } from '../job.ts'
import type { StatementLineSchema, StatementSchema, TotalSchema } from './schema.ts'

export type Statement = z.infer<typeof StatementSchema>
export type StatementLine = z.infer<typeof StatementLineSchema>
export type Total = z.infer<typeof TotalSchema>

/** A receipt in this node's records. `paidWith` is the id of the statement that has settled it. */
export type OwnReceipt = ReceiptView & { paidWith: string | undefined }

/** The cap for receipt timestamps. A provider can write any number, even one that is not a valid date. */
const MAX_TIMESTAMP = Date.UTC(9999, 11)

export function monthOfReceipt({ endedAt }: Pick<ReceiptView, 'endedAt'>): string {
  return monthOf(Math.min(endedAt, MAX_TIMESTAMP))
}

/**
 * Whether a receipt is billed by statement. Credits and test tokens are not money, and payment channel receipts are
 * already paid.
 */
export function isForStatement({ payment, role }: ReceiptView): boolean {
  return payment !== undefined && payment.chain === undefined && payment.currency !== TEST_CURRENCY && role !== 'both'
}

export function otherSide(
  { provider, requester }: Pick<ReceiptView, 'provider' | 'requester'>,
  peer: PeerId
): PeerId | undefined {
  return provider === peer ? requester : requester === peer ? provider : undefined
}

export function lineOf(receipt: ReceiptView): StatementLine {
  const { id, job, provider, requester, unitMs, priceMicroPerGpuHour, amountMicro } = receipt
  return {
    id,
    job,
    provider,
    requester,
    endedAt: Math.min(receipt.endedAt, MAX_TIMESTAMP),
    unitMs,
    priceMicroPerGpuHour,
    amountMicro,
    currency: receipt.payment?.currency ?? '',
    dispute: receipt.signed === 'both' ? '' : receipt.dispute,
    envelope: Buffer.from(receipt.bytes).toString('base64')
  }
}

/** The section of a statement in which a receipt is listed. */
export function statementSectionOf({
  paidWith,
  signed,
  dispute
}: OwnReceipt): 'receipts' | 'paid' | 'disputed' | 'unsigned' {
  if (paidWith !== undefined) return 'paid'
  if (signed === 'both') return 'receipts'
  return dispute === '' ? 'unsigned' : 'disputed'
}

export type Charge = Pick<StatementLine, 'provider' | 'currency' | 'amountMicro'>

/** Totals the charges in both directions and nets them, per currency. */
export function totalsOf(charges: readonly Charge[], isOurs: (provider: PeerId) => boolean): Total[] {
  return [...new Set(charges.map(({ currency }) => currency))].sort().map((currency) => {
    const sums = { providedMicro: 0, usedMicro: 0 }
    for (const charge of charges)
      if (charge.currency === currency)
        sums[isOurs(charge.provider) ? 'providedMicro' : 'usedMicro'] += charge.amountMicro
    return { currency, ...sums, netMicro: sums.providedMicro - sums.usedMicro }
  })
}

export function statementId(billed: readonly StatementLine[]): string {
  return createHash('sha256')
    .update(
      billed
        .map(({ id }) => id)
        .sort()
        .join('\n')
    )
    .digest('hex')
    .slice(0, 12)
}

export function statementOf(
  head: Pick<Statement, 'month' | 'issuer' | 'name' | 'peers'>,
  receipts: readonly OwnReceipt[]
): Statement {
  const lists: Pick<Statement, ReturnType<typeof statementSectionOf>> = {
    receipts: [],
    paid: [],
    disputed: [],
    unsigned: []
  }
  for (const receipt of receipts) lists[statementSectionOf(receipt)].push(lineOf(receipt))
  const totals = totalsOf(lists.receipts, (provider) => provider === head.issuer)
  return { version: 1, id: statementId(lists.receipts), ...head, totals, ...lists }
}
