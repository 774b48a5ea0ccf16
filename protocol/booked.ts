/**
 * Derives the reputation ledger from the journal. Both parties record ("book") each countersigned receipt exactly once.
 * In record types, "standing" means reputation.
 */
import type { ReceiptSignature, Signed } from './messages/messages.ts'
import type { ProviderRecord } from './provider/record.ts'
import type { RequesterRecord } from './requester/records.ts'
import { bookIntroduction, type Ledger, unreadLedger, withImportedHistory } from './reputation/ledger.ts'
import { bookReceipt, earnsReputation, receiptId, receiptOf, type SignedReceipt } from './reputation/receipts.ts'

/** Records that the receipts from before the ledger existed were imported. `accounts` has their totals per peer. */
export interface ReputationImported {
  type: 'standing/read'
  volatile: true
  accounts: Ledger['accounts']
}

/**
 * `broken` lists every peer with a double-lease proof (evidence that it leased one unit twice), and when that proof
 * expires.
 */
export interface DoubleLeasesRecorded {
  type: 'standing/broken'
  volatile: true
  broken: NonNullable<Ledger['broken']>
}

type ReputationSource = ProviderRecord | RequesterRecord | ReputationImported | DoubleLeasesRecorded

/**
 * Applies records to the ledger. `ledger` is undefined if the snapshot predates it. Until the older receipts are
 * imported, `unread` lists the receipts recorded here, so that they are not counted twice.
 */
export function bookRecords(ledger: Ledger | undefined, records: readonly ReputationSource[]): Ledger {
  let next = ledger ?? unreadLedger()
  for (const record of records) {
    if (record.type === 'standing/read') next = withImportedHistory(next, record.accounts)
    if (record.type === 'standing/broken') next = { ...next, broken: record.broken }
    if (record.type === 'provider/introduced')
      next = bookIntroduction(next, record.booked.by, record.booked, record.wall)
    const receipt = receiptIn(record)
    if (receipt === undefined) continue
    next = bookReceipt(next, receipt)
    const id = receiptId(receiptOf(receipt.signature))
    if (next.unread !== undefined) next = { ...next, unread: [...next.unread, id] }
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
