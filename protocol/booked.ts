/** Derives the reputation ledger from the journal. Both parties book each countersigned receipt exactly once. */
import type { ReceiptSignature, Signed } from './messages/messages.ts'
import type { ProviderRecord } from './provider/record.ts'
import type { RequesterRecord } from './requester/records.ts'
import { bookIntroduction, type Ledger, unreadLedger, withPast } from './reputation/ledger.ts'
import { bookReceipt, earnsReputation, receiptId, receiptOf, type SignedReceipt } from './reputation/receipts.ts'

/** Receipts that predate the ledger have been imported. `accounts` has their totals per peer. */
export interface ReputationRead {
  type: 'standing/read'
  volatile: true
  accounts: Ledger['accounts']
}

/** Every peer with a double-lease proof against it, and when that proof expires. */
export interface ReputationBroken {
  type: 'standing/broken'
  volatile: true
  broken: NonNullable<Ledger['broken']>
}

type ReputationSource = ProviderRecord | RequesterRecord | ReputationRead | ReputationBroken

/** Applies records to the ledger. `ledger` is undefined if the snapshot predates it. */
export function bookRecords(ledger: Ledger | undefined, records: readonly ReputationSource[]): Ledger {
  let next = ledger ?? unreadLedger()
  for (const record of records) {
    if (record.type === 'standing/read') next = withPast(next, record.accounts)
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
  if (record.type === 'provider/leaseAcked') return betweenPeers('provider', record.signature, record)
  if (record.type === 'requester/leaseEnded') return betweenPeers('requester', record.ended.signature, record)
  return undefined
}

function betweenPeers(
  role: SignedReceipt['role'],
  signature: Signed<ReceiptSignature> | undefined,
  { worthMs, introduced }: Pick<SignedReceipt, 'worthMs' | 'introduced'>
): SignedReceipt | undefined {
  if (signature === undefined || !earnsReputation(receiptOf(signature))) return undefined
  return { role, signature, worthMs, introduced }
}
