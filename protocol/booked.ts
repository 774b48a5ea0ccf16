/** How the reputation ledger follows from the journal: each countersigned receipt is booked once, by both of its sides. */
import type { ReceiptSignature, Signed } from './messages/messages.ts'
import type { ProviderRecord } from './provider/record.ts'
import type { RequesterRecord } from './requester/records.ts'
import { bookIntroduction, type Ledger, unreadLedger, withPast } from './reputation/ledger.ts'
import { bookReceipt, isOwn, receiptId, receiptOf, type SignedReceipt } from './reputation/receipts.ts'

/** The receipts of earlier releases have been read. `accounts` has what passed with each peer by them. */
export interface ReputationRead {
  type: 'standing/read'
  volatile: true
  accounts: Ledger['accounts']
}

/** All peers against which there is a proof, and until when it counts. */
export interface ReputationBroken {
  type: 'standing/broken'
  volatile: true
  broken: NonNullable<Ledger['broken']>
}

type ReputationSource = ProviderRecord | RequesterRecord | ReputationRead | ReputationBroken

/** The ledger after these records. The snapshot of an earlier release has none. */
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
  if (signature === undefined || isOwn(receiptOf(signature))) return undefined
  return { role, signature, worthMs, introduced }
}
