/**
 * The events from which the payment invariants I17 to I19 are checked. The simulator takes them from messages and from
 * its simulated blockchain, so they do not depend on the sums that the state machines keep.
 */
import type { LogLine } from './rule.ts'

/** A lease that is paid in a currency, as its LeaseGrant message describes it. */
export type PaidLease = {
  /** `job/attempt@provider#epoch` */
  lease: string
  requester: string
  units: number
  priceMicroPerGpuHour: number
  /** The payment channel. Undefined if the lease is billed in a monthly statement. */
  channel: string | undefined
  /**
   * The time that the requester agreed up front to pay for, from the lease's Commit message. Only for a lease that is
   * billed in a statement.
   */
  advanceMs?: number
}

/** A renewal, or a countersigned receipt. */
export type SignedUsage = PaidLease & { unitMs: number; isReceipt: boolean; endedAt?: number }

type ChannelTotal = { channel: string; totalMicro: number }

export type PaymentEvent =
  | ({ event: 'sim:usage-signed'; limitMicro: number } & SignedUsage)
  | ({ event: 'sim:voucher-signed'; limitMicro: number; ceilingMicro: number } & ChannelTotal)
  | ({ event: 'sim:usage-received' } & SignedUsage)
  | ({ event: 'sim:voucher-received'; balanceMicro: number } & ChannelTotal)
  | ({ event: 'sim:work-began' } & PaidLease)
  /** The work is killed after `graceMs`, unless this event is repeated before then. */
  | ({ event: 'sim:work-ended'; graceMs: number } & PaidLease)
  /**
   * `totalMicro` is the highest voucher that the provider holds when it claims. `claimedMicro` is the total that the
   * chain has paid it, including this claim.
   */
  | ({ event: 'sim:claimed'; claimedMicro: number } & ChannelTotal)
  | { event: 'sim:write-delayed'; forMs: number }
  | { event: 'node:restarted' }

/** Lets a rule narrow a line by its event. Lines with other events match no case. */
export function asPaymentLine(line: LogLine): LogLine & PaymentEvent {
  return line as LogLine & PaymentEvent
}

/** Deliberately independent of `costMicro`, so that a bug there is detected too. */
export function amountMicro({ priceMicroPerGpuHour }: PaidLease, unitMs: number): number {
  return Math.floor((priceMicroPerGpuHour * unitMs) / 3_600_000)
}

export function sum(amounts: Iterable<number>): number {
  return [...amounts].reduce((total, amount) => total + amount, 0)
}
