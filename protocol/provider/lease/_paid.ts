/** A provider that charges a millionth of a dollar per ms, so that amounts equal times. */
import type { Award, LeaseGrant, Requirements, Signed, Terms } from '../../messages/messages.ts'
import type { Payee, Payment, Voucher } from '../../messages/payment.ts'
import type { Channel, ChannelFunds } from '../../payment/channel.ts'
import type { WalletInfo } from '../../payment/policy.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { Bench, VOUCHERS } from '../_bench.ts'
import { alice, commitOf, gpu, named, NEEDS, REQUESTER, SETTINGS, signedBy, TERMS } from '../_fixtures.ts'

export const PAYMENT: Payment = { currency: 'USD', chain: 'base' }
export const PAYEE: Payee = { receiver: '0xcold', authorizer: '0xnode' }
export const WALLET: WalletInfo = { chain: 'base', currency: 'USD', address: '0xnode', payee: PAYEE }
export const CHANNEL: Channel = { chain: 'base', payer: '0xpayer', requester: REQUESTER, provider: alice, ...PAYEE }
export const PAYING: Requirements = { ...NEEDS, pays: PAYMENT }
export const PAID_AWARD: Partial<Award> = { needs: PAYING, payment: PAYMENT, payer: CHANNEL.payer }

export function voucherOf(totalMicro: number, channel: Channel = CHANNEL): Voucher {
  return VOUCHERS.sign(channel, totalMicro) as Voucher
}

export class PaidBench extends Bench {
  #renewals = 0

  constructor(settings: Partial<ProviderSettings> = {}) {
    super(alice, { ...SETTINGS, units: [gpu('GPU-0'), gpu('GPU-1')], currency: 'USD', ...settings })
    this.report({ type: 'wallet', wallet: WALLET })
  }

  /** Takes a job as far as it gets without a deposit. Later calls are about this job. */
  lease(trace: string = 't-1', terms: Partial<Terms> = {}, award: Partial<Award> = PAID_AWARD): this {
    this.job = named(trace).job
    const grant: Signed<LeaseGrant> = this.granted({ ...award, ...named(trace) })
    this.prepared().hear(REQUESTER, commitOf([grant], { ...named(trace), terms: { ...TERMS, ...terms } }))
    return this.report({ type: 'workReady', ...this.about() })
  }

  read(funds: Partial<ChannelFunds> = {}): this {
    return this.report({
      type: 'channelRead',
      channel: CHANNEL,
      funds: { balanceMicro: 1e9, claimedMicro: 0, ...funds }
    })
  }

  renew(unitMs: number, voucher?: Voucher, from: string = REQUESTER): this {
    return this.hear(from, { type: 'leaseRenew', ...this.#ofLease(voucher), number: ++this.#renewals, unitMs })
  }

  release(): this {
    return this.hear(REQUESTER, { type: 'release', job: this.job, attempt: 1, cause: 'stopped' })
  }

  countersign(voucher?: Voucher): this {
    const signature = signedBy(REQUESTER, { type: 'receiptSignature', receipt: this.row()!.end!.receipt! } as const)
    return this.hear(REQUESTER, { type: 'leaseEndAck', ...this.#ofLease(voucher), signature, dispute: '' })
  }

  dispute(dispute: string): this {
    return this.hear(REQUESTER, { type: 'leaseEndAck', ...this.#ofLease(), signature: undefined, dispute })
  }

  #ofLease(voucher?: Voucher): { job: string; attempt: number; epoch: number; voucher?: Voucher } {
    return { job: this.job, attempt: 1, epoch: this.about().epoch, ...(voucher && { voucher }) }
  }
}
