/** The parts of messages that concern money. Every amount is an integer, in millionths of its currency. */

/** An ISO 4217 code such as `USD`, or `TEST` for test tokens. A price without a currency is in credits. */
export type Currency = string

/** An Ethereum address: `0x` and 40 lower-case hex digits. */
export type Address = string

/** How a price is paid. */
export interface Payment {
  currency: Currency
  /**
   * The name of the payment channel's chain, from the fixed list of supported chains. If absent, the lease is billed in
   * a statement.
   */
  chain?: string
}

/** A provider's end of a payment channel. */
export interface Payee {
  /** The address that receives the earnings. Its key is not on the provider's machine. */
  receiver: Address
  /** The wallet of the provider's node, which claims vouchers. */
  authorizer: Address
}

/** The payer's signature for the cumulative amount that may be claimed from a channel, across all of its leases. */
export interface Voucher {
  totalMicro: number
  /** `0x` and 130 lower-case hex digits. */
  signature: string
}
