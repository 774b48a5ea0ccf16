/** A simulated payment channel contract, with fake signatures. */
import type { Voucher } from '../../messages/payment.ts'
import { type Channel, type ChannelFunds, channelKey } from '../../payment/channel.ts'
import { EPOCH_AT } from '../clock.ts'
import type { Kernel } from '../kernel.ts'

export function voucherFor(channel: Channel, totalMicro: number): Voucher {
  return { totalMicro, signature: `${channelKey(channel)}=${totalMicro}` }
}

export function isValid(channel: Channel, { totalMicro, signature }: Voucher): boolean {
  return signature === voucherFor(channel, totalMicro).signature
}

export interface ChainAccount {
  channel: Channel
  funds: ChannelFunds
  deposits: number[]
}

export class SimChain {
  readonly #accounts = new Map<string, ChainAccount>()
  readonly #kernel: Kernel

  constructor(kernel: Kernel) {
    this.#kernel = kernel
  }

  /** The channels that have had a deposit. */
  get accounts(): ChainAccount[] {
    return [...this.#accounts.values()]
  }

  read(channel: Channel): ChannelFunds {
    return { ...this.#accountOf(channel).funds }
  }

  fund(channel: Channel, balanceMicro: number): void {
    const account = this.#accountOf(channel)
    if (balanceMicro <= account.funds.balanceMicro) return
    account.deposits.push(balanceMicro - account.funds.balanceMicro)
    account.funds.balanceMicro = balanceMicro
    this.#accounts.set(channelKey(channel), account)
  }

  /** Raises the claimed total. False if the contract refuses. */
  claim(channel: Channel, voucher: Voucher, totalMicro: number): boolean {
    const { funds } = this.#accountOf(channel)
    if (totalMicro <= funds.claimedMicro) return true
    if (!isValid(channel, voucher) || totalMicro > Math.min(voucher.totalMicro, funds.balanceMicro)) return false
    funds.claimedMicro = totalMicro
    return true
  }

  /** Returns the unclaimed balance to the payer. */
  refund(channel: Channel): void {
    const account = this.#accountOf(channel)
    const { claimedMicro } = account.funds
    account.funds = { balanceMicro: claimedMicro, claimedMicro }
  }

  /** Starts a withdrawal, which the payer completes as soon as `delayMs` has passed. */
  withdraw(channel: Channel, delayMs: number): void {
    const { funds } = this.#accountOf(channel)
    if (funds.withdrawableAt !== undefined) return
    funds.withdrawableAt = EPOCH_AT + this.#kernel.now + delayMs
    this.#kernel.after(delayMs, () => this.refund(channel))
  }

  #accountOf(channel: Channel): ChainAccount {
    return (
      this.#accounts.get(channelKey(channel)) ?? { channel, funds: { balanceMicro: 0, claimedMicro: 0 }, deposits: [] }
    )
  }
}
