/** Books countersigned receipts in the ledger, at both the provider and the requester. */
import type { PeerId, ReceiptSignature, Signed, UsageReceipt } from '../messages/messages.ts'
import { book, bookIntroduction, type Booking, type Introduced, type Ledger } from './ledger.ts'

/** The key of a receipt. It starts with the job id. */
export function receiptId({ job, attempt, epoch, provider }: UsageReceipt): string {
  return `${job}/${attempt}/${epoch}/${provider}`
}

/**
 * The usage covered by the receipt's UnitTime, the signed interval with which a double lease could be proven
 * (`proof.ts`).
 */
export function provedUnitMs({ unitMs, units, unitTime }: UsageReceipt): number {
  if (unitTime === undefined) return 0
  return Math.min(unitMs, units.length * (unitTime.body.untilAt - unitTime.body.sinceAt))
}

/** A receipt that both sides have signed. */
export interface SignedReceipt {
  role: 'provider' | 'requester'
  signature: Signed<ReceiptSignature>
  /** The ledger value of the usage. Default: as if it ran on the reference GPU. */
  worthMs?: number | undefined
  /**
   * The introduction used for this job, which let the requester use another peer's credit. Usage beyond its `unitMs` is
   * charged to the requester itself.
   */
  introduced?: Introduced | undefined
}

export function bookReceipt(ledger: Ledger, receipt: SignedReceipt): Ledger {
  if (receiptOf(receipt.signature).payment !== undefined) return ledger
  const { role, introduced, worthMs = receiptOf(receipt.signature).unitMs } = receipt
  if (introduced === undefined) return book(ledger, [bookingOf(receipt)])
  const unitMs = Math.min(introduced.unitMs, worthMs)
  const directBooking = bookingOf({ ...receipt, worthMs: worthMs - unitMs })
  const self = role === 'provider' ? introduced.at : introduced.to
  return bookIntroduction(book(ledger, [directBooking]), self, { ...introduced, unitMs }, directBooking.wallMs)
}

/**
 * The ledger entry for a receipt. Uses the timestamp that this peer wrote, since the other could forge its own. That is
 * accurate enough, because peers whose clocks differ by more than 30 s reject each other's messages.
 */
export function bookingOf({ role, signature, worthMs }: SignedReceipt): Booking {
  const { provider, requester, endedAt, unitMs } = receiptOf(signature)
  const worth = worthMs ?? unitMs
  if (role === 'provider') return { peer: requester, tookMs: worth, wallMs: endedAt }
  return { peer: provider, gaveMs: worth, wallMs: signature.issuedAt }
}

/** Jobs on the requester's own node and paid jobs earn no reputation. */
export function earnsReputation(receipt: UsageReceipt): boolean {
  return !isOwn(receipt) && receipt.payment === undefined
}

export function isOwn({ provider, requester }: Record<'provider' | 'requester', PeerId>): boolean {
  return provider === requester
}

export function receiptOf(signature: Signed<ReceiptSignature>): UsageReceipt {
  return signature.body.receipt.body
}
