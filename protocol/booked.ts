/**
 * Derives the reputation ledger from the journal. Both parties record ("book") each countersigned receipt exactly once.
 * In record types, "standing" means reputation.
 */
import type { ReceiptSignature, Signed } from './messages/messages.ts'
import type { ProviderRecord } from './provider/record.ts'
import type { RequesterRecord } from './requester/records.ts'
import { bookIntroduction, type Ledger } from './reputation/ledger.ts'
import { bookReceipt, earnsReputation, receiptOf, type SignedReceipt } from './reputation/receipts.ts'

/**
 * `broken` lists every peer with a double-lease proof (evidence that it leased one unit twice), and when that proof
 * expires.
 */
export interface DoubleLeasesRecorded {
  type: 'standing/broken'
  volatile: true
  broken: NonNullable<Ledger['broken']>
}

type ReputationSource = ProviderRecord | RequesterRecord | DoubleLeasesRecorded

/** Applies records to the ledger. */
export function bookRecords(ledger: Ledger, records: readonly ReputationSource[]): Ledger {
  let next = ledger
  for (const record of records) {
    if (record.type === 'standing/broken') next = { ...next, broken: record.broken }
    if (record.type === 'provider/introduced')
      next = bookIntroduction(next, record.booked.by, record.booked, record.wall)
    const receipt = receiptIn(record)
    if (receipt !== undefined) next = bookReceipt(next, receipt)
  }
  return next
}

function receiptIn(record: ReputationSource): SignedReceipt | undefined {
  if (record.type === 'provider/leaseAcked') return receiptIfEarnsReputation('provider', record.signature, record)
  if (record.type === 'requester/leaseEnded')
    return receiptIfEarnsReputation('requester', record.ended.signature, record)
  return undefined
}

function receiptIfEarnsReputation(
  role: SignedReceipt['role'],
  signature: Signed<ReceiptSignature> | undefined,
  { worthMs, introduced }: Pick<SignedReceipt, 'worthMs' | 'introduced'>
): SignedReceipt | undefined {
  if (signature === undefined || !earnsReputation(receiptOf(signature))) return undefined
  return { role, signature, worthMs, introduced }
}
