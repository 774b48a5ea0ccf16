/** What countersigned receipts are worth in the ledger. Both of their sides book them. */
import type { PeerId, ReceiptSignature, Signed, UsageReceipt } from '../messages/messages.ts'
import { book, bookIntroduction, type Booking, type Introduced, type Ledger } from './ledger.ts'

/** The key of a receipt. It begins with the job. */
export function receiptId({ job, attempt, epoch, provider }: UsageReceipt): string {
  return `${job}/${attempt}/${epoch}/${provider}`
}

/**
 * The use in a receipt for which the provider signed by itself. It can be convicted if it gives the same time to somebody
 * else (`proof.ts`).
 */
export function provedUnitMs({ unitMs, units, unitTime }: UsageReceipt): number {
  if (unitTime === undefined) return 0
  return Math.min(unitMs, units.length * (unitTime.body.untilAt - unitTime.body.sinceAt))
}

/** A receipt that both sides have signed. */
export interface SignedReceipt {
  role: 'provider' | 'requester'
  signature: Signed<ReceiptSignature>
  /** What the use was worth. Default: as on the reference GPU. */
  worthMs?: number | undefined
  /** The requester was introduced for this job. What goes beyond `unitMs` is its own. */
  introduced?: Introduced | undefined
}

export function bookReceipt(ledger: Ledger, receipt: SignedReceipt): Ledger {
  const { role, introduced, worthMs = receiptOf(receipt.signature).unitMs } = receipt
  if (introduced === undefined) return book(ledger, [bookingOf(receipt)])
  const unitMs = Math.min(introduced.unitMs, worthMs)
  const own = bookingOf({ ...receipt, worthMs: worthMs - unitMs })
  const self = role === 'provider' ? introduced.at : introduced.to
  return bookIntroduction(book(ledger, [own]), self, { ...introduced, unitMs }, own.wallMs)
}

/**
 * The times are those that this peer itself has written, since the other one could write what suits it. They are right:
 * peers whose clocks differ by more than 30 s do not understand each other.
 */
export function bookingOf({ role, signature, worthMs }: SignedReceipt): Booking {
  const { provider, requester, endedAt, unitMs } = receiptOf(signature)
  const worth = worthMs ?? unitMs
  if (role === 'provider') return { peer: requester, tookMs: worth, wallMs: endedAt }
  return { peer: provider, gaveMs: worth, wallMs: signature.issuedAt }
}

/** What a peer does for itself is no reputation. */
export function isOwn({ provider, requester }: Record<'provider' | 'requester', PeerId>): boolean {
  return provider === requester
}

export function receiptOf(signature: Signed<ReceiptSignature>): UsageReceipt {
  return signature.body.receipt.body
}
