/** An advance is lease time that the requester commits to paying for without renewals (README, section 6.4). */
import type { Bid } from '../messages/messages.ts'

/** The end detail that a provider reports when a lease's advance runs out. */
export const ADVANCE_USED_UP = 'the advance is used up'

/**
 * Whether a provider accepts an advance. One that uses a payment channel does not, because a voucher for unused time
 * could not be revoked.
 */
export function takesAdvance({ payment }: Pick<Bid, 'payment'>): boolean {
  return payment !== undefined && payment.chain === undefined
}
